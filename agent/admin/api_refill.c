/* api_refill.c: POST /api/v1/routes/NAME/refill begins a refill, and GET
 * reports its progress. No client has to wait for it.
 *
 *   {"dry_run":false,"delete_all":false}
 */
#include "agent/admin/api.h"
#include "agent/report/refill.h"

void api_refill_status(struct api_call *c)
{
	const struct refill_status *st = refill_status(c->api->agent, c->route);

	if (st != NULL) {
		api_json(c->q, 200, report_refill(c->api->agent, st));
	} else if (api_route(c) != NULL) {
		api_error(c->q, 404,
			  "route %s has had no refill since the agent started",
			  c->route);
	}
}

void api_refill(struct api_call *c)
{
	static const char *const members[] = {"dry_run?", "delete_all?", NULL};
	struct agent_route *r = api_route(c);
	json_t *body = r == NULL ? NULL : api_body(c->q, members);
	struct refill_order order = {.dry_run = json_flag_of(body, "dry_run"),
				     .deletes_all =
					 json_flag_of(body, "delete_all")};
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	if (agent_refill(r, &order, &err) == KV_OK) {
		api_refill_status(c);
	} else {
		api_fail_command(c, &err);
	}
	json_decref(body);
}
