/* status_remote.c: `kvmirror status --admin URL`: all from the agent.
 *
 *   GET /api/v1/status --> routes --> shown, or
 *     --list --> GET /api/v1/routes/ROUTE/LIST, page by page
 *     --key ---> GET /api/v1/routes/ROUTE/key?key=KEY
 */
#include "agent/cli/status/status_int.h"
#include "agent/report/no_route.h"

/* Asks for a path, and frees it. */
static int get(struct status *s, struct admin_client *c, char *path,
	       json_t **out)
{
	int status = admin_client_get(c, path, out, &s->err);

	kv_free(path);
	return status;
}

static int show_list(struct status *s, struct admin_client *c, const char *name,
		     bool named)
{
	const char *next = NULL;
	json_t *page = NULL;
	int status;

	do {
		char *path = admin_with(admin_route_path(name, s->args->list),
					"limit", slice_str("1000"));
		json_t *before = page;

		if (next != NULL) {
			path = admin_with(path, "after", slice_str(next));
		}
		page = NULL;
		status = get(s, c, path, &page);
		json_decref(before);
		if (status != KV_OK) {
			return status;
		}
		status_add_page(s, page, named);
		next = json_string_value(json_object_get(page, "next"));
	} while (next != NULL && out_ok(&s->out));
	json_decref(page);
	return KV_OK;
}

/* Where the answer about a key comes from. */
struct remote_key {
	struct status *s;
	struct admin_client *c;
	const char *route;
};

static int read_key(void *ctx, struct slice key, json_t **known)
{
	struct remote_key *r = ctx;

	return get(r->s, r->c,
		   admin_with(admin_route_path(r->route, "key"), "key", key),
		   known);
}

static int show_key(struct status *s, struct admin_client *c, const char *name)
{
	struct remote_key r = {.s = s, .c = c, .route = name};

	return status_show_key(s, read_key, &r);
}

static json_t *find_reverse(const json_t *routes, const json_t *route)
{
	const char *name =
	    json_text_of(json_object_get(route, "overview"), "reverse");

	for (size_t i = 0; name[0] != '\0' && i < json_array_size(routes);
	     i++) {
		json_t *other = json_array_get(routes, i);

		if (strcmp(json_text_of(other, "name"), name) == 0) {
			return other;
		}
	}
	return NULL;
}

static int show_route(struct status *s, struct admin_client *c,
		      const json_t *routes, json_t *route)
{
	bool named = s->only == NULL && json_array_size(routes) > 1;
	const json_t *doubt = json_object_get(route, "doubt");
	const char *name = json_string_value(json_object_get(route, "name"));

	if (!status_is_plain(s)) {
		status_note_standby(s, route);
	}
	if (status_lists_foreign(s)) {
		status_note_foreign_age(route);
	}
	if (s->args->list != NULL) {
		status_note_doubt(s, name,
				  json_number_of(doubt, "overwrites") +
				      json_number_of(doubt, "deletes"));
		return show_list(s, c, name, named);
	}
	if (s->args->key != NULL) {
		return show_key(s, c, name);
	}
	status_add_route(s, json_incref(route), find_reverse(routes, route));
	return KV_OK;
}

static int show_routes(struct status *s, struct admin_client *c,
		       const json_t *routes)
{
	bool found = s->only == NULL;
	struct no_route known = {.wanted = s->only};
	json_t *route;
	size_t i;

	json_array_foreach(routes, i, route)
	{
		const char *name =
		    json_string_value(json_object_get(route, "name"));
		int status = KV_OK;

		if (name != NULL && status_wants(s, name)) {
			found = true;
			status = show_route(s, c, routes, route);
		} else if (name != NULL) {
			no_route_add(&known, name);
		}
		if (status != KV_OK) {
			return status;
		}
	}
	return found ? KV_OK : no_route_fail(&known, &s->err);
}

int status_show_remote(struct status *s)
{
	struct admin_client c = {0};
	json_t *agent = NULL;
	int status = admin_client_find(&c, s->cli, s->args, &s->err);

	if (status == KV_OK) {
		status =
		    admin_client_get(&c, "/api/v1/status", &agent, &s->err);
	}
	if (status == KV_OK) {
		status_take_process(s, agent);
		status = show_routes(s, &c, json_object_get(agent, "routes"));
	}
	json_decref(agent);
	admin_client_close(&c);
	return status;
}
