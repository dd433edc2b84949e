/* api_failover.c: POST /api/v1/failover begins the failovers of several routes,
 * and GET reports the progress of all.
 *
 *   {"all":true,"back":false,"dry_run":false}
 *   {"routes":["A","B"],"force":false,"rejoin":false}
 */
#include "agent/admin/api.h"
#include "agent/report/failovers.h"
#include "store/base/text/json_members.h"

struct request {
	struct cutover_order order;
	const char *names[CUTOVER_GROUP_MAX];
	size_t n;
};

static bool take_names(const json_t *routes, struct request *r)
{
	r->n = json_array_size(routes);
	if (r->n == 0 || r->n > KV_COUNT(r->names)) {
		return false;
	}
	for (size_t i = 0; i < r->n; i++) {
		r->names[i] = json_string_value(json_array_get(routes, i));
		if (r->names[i] == NULL) {
			return false;
		}
		for (size_t k = 0; k < i; k++) {
			if (strcmp(r->names[i], r->names[k]) == 0) {
				return false;
			}
		}
	}
	return true;
}

static int take_request(const json_t *body, struct request *r,
			struct kv_err *err)
{
	const json_t *routes = json_object_get(body, "routes");
	bool rejoins = json_flag_of(body, "rejoin");

	r->order = (struct cutover_order){
	    .kind = rejoins ? CUTOVER_REJOIN : CUTOVER_FAILOVER,
	    .is_for_all = json_flag_of(body, "all"),
	    .back = json_flag_of(body, "back"),
	    .dry_run = json_flag_of(body, "dry_run"),
	    .force = json_flag_of(body, "force"),
	    .quiet_ms = API_QUIET_MS,
	    .timeout_ms = API_SWITCH_MS};
	if (r->order.is_for_all &&
	    (routes != NULL || rejoins || r->order.force)) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "all: cannot be combined with routes, force or rejoin");
	}
	if (!r->order.is_for_all && !take_names(routes, r)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "routes: expected 1 to %d different names",
			       CUTOVER_GROUP_MAX);
	}
	return KV_OK;
}

void api_failover(struct api_call *c)
{
	static const char *const members[] = {
	    "routes", "all?", "back?", "dry_run?", "force?", "rejoin?", NULL};
	struct agent *a = c->api->agent;
	json_t *body = api_body(c->q, members);
	struct failover_set set = {0};
	struct request r = {0};
	struct kv_err err = {0};

	if (body == NULL) {
		return;
	}
	if (take_request(body, &r, &err) == KV_OK) {
		failover_set_choose(&set, a, r.names, r.n, &r.order);
		failover_set_begin(&set, a);
		api_json(c->q, 200, report_failover_set(a, &set));
		failover_set_clear(&set);
	} else {
		api_fail(c->q, &err);
	}
	json_decref(body);
}

void api_failover_status(struct api_call *c)
{
	api_json(c->q, 200, report_failovers(c->api->agent));
}
