/* mass_delete.c: the advice after a mass delete; see mass_delete.h. */
#include "agent/report/mass_delete.h"

#include "agent/context/text/command_text.h"
#include "agent/context/text/scheme.h"
#include "agent/cutover/refill/refill.h"
#include "agent/process/agent_int.h"
#include "agent/report/copy_back.h"
#include "agent/route/health.h"
#include "agent/rules/filter.h"
#include "agent/write/replaced/bring_back.h"
#include "store/internal/nesting.h"

static bool filters_out(const struct conf_route *conf,
			const struct store *source, const struct store *tree)
{
	size_t n = 0;
	char *begin = store_inner_tree(source, tree, &n);
	bool does =
	    begin != NULL && filter_leaves_out_below(conf, slice_of(begin, n));

	kv_free(begin);
	return does;
}

static bool records_deletes(const struct conf_route *conf)
{
	return copy_back_is_from_backup(conf) &&
	       conf->delete_policy != CONF_DELETE_NEVER;
}

static bool backs_up(const struct agent_route *r, const struct store *tree)
{
	struct store *source = NULL;
	bool does = records_deletes(&r->conf) &&
		    store_name(r->agent->p.registry, r->conf.source, &source,
			       NULL) == KV_OK &&
		    store_contains(source, tree) &&
		    !filters_out(&r->conf, source, tree);

	store_forget(source);
	return does;
}

/* Why the backup's history may lack the deletes that `r` has copied, or NULL.
 */
static const char *doubt_about(const struct agent_route *backup,
			       const struct agent_route *r)
{
	struct route_status st;

	if (backup == r) {
		return NULL;
	}
	if (backup->conf.n_include + backup->conf.n_exclude > 0) {
		return "This backup has filters, so it may lack the keys:";
	}
	agent_status(backup, &st);
	if (st.phase != ROUTE_FOLLOWING) {
		return "This backup is not following here, so it may not list "
		       "the deletes yet:";
	}
	return NULL;
}

/* Prefers the route itself, then a backup that is not in doubt, and then one
 * without filters. May be NULL. */
static const struct agent_route *find_backup(const struct agent_route *r)
{
	const struct agent_route *found = NULL;
	struct agent_route *other = NULL;
	struct store *tree = NULL;

	if (records_deletes(&r->conf)) {
		return r;
	}
	if (store_name(r->agent->p.registry, r->conf.source, &tree, NULL) !=
	    KV_OK) {
		return NULL;
	}
	while ((other = agent_next(r->agent, other)) != NULL) {
		bool is_whole =
		    other->conf.n_include + other->conf.n_exclude == 0;

		if ((found == NULL || is_whole) && backs_up(other, tree)) {
			found = other;
			if (doubt_about(found, r) == NULL) {
				break;
			}
		}
	}
	store_forget(tree);
	return found;
}

static bool is_etcd(const char *uri)
{
	return scheme_is(uri, "etcd") || scheme_is(uri, "etcds");
}

static void add_step(json_t *steps, const char *kind, const char *text)
{
	json_t *step = json_pack("{sn, sn}", "command", "text");

	json_add_text(step, kind, text);
	json_array_append_new(steps, step);
}

static void add_listing(json_t *steps, const char *uri)
{
	char *plain = command_without_option(uri, "history");
	char *absolute = command_uri(plain);
	char *word = command_word(absolute);
	char *command = kv_asprintf("kvmirror store history %s", word);

	add_step(steps, "command", command);
	kv_free(plain);
	kv_free(absolute);
	kv_free(word);
	kv_free(command);
}

/* `backup` may be NULL. */
static json_t *way_json(const struct agent_route *r,
			const struct agent_route *backup)
{
	const char *doubt = backup == NULL ? NULL : doubt_about(backup, r);
	json_t *way =
	    json_pack("{ss, sn, ss}", "name", "history", "overwrites", "text",
		      "If the deletes were a mistake, see how to "
		      "undo them (overwrites nothing)");
	json_t *steps = json_add_array(way, "steps");

	if (is_etcd(r->conf.source) && (backup == NULL || doubt != NULL)) {
		add_step(steps, "text",
			 "First save a snapshot: etcd drops the old values at "
			 "its next compaction.");
		add_listing(steps, r->conf.source);
	}
	if (doubt != NULL) {
		add_step(steps, "text", doubt);
	}
	if (backup != NULL) {
		add_listing(steps, backup->conf.target);
	}
	return way;
}

/* Does the target still have the deleted keys, and may `sync` copy them back?
 * After a switch, the marks refuse a copy to the primary. */
static bool can_copy_back(const struct agent_route *r)
{
	struct primary_status primary;

	return r->conf.delete_policy == CONF_DELETE_NEVER &&
	       refill_check_route(r, NULL) == KV_OK && !r->conf.way_back &&
	       !agent_primary(r, &primary);
}

/* After a rehearsal, the target may also have the test's keys and values. So
 * only the dry run is offered then. */
static json_t *copy_back_json(const struct agent_route *r, bool was_rehearsed)
{
	char *arguments = copy_back_arguments(r, true);
	char *command = kv_asprintf("kvmirror sync %s", arguments);
	char *preview = kv_asprintf("%s --dry-run", command);
	json_t *way = json_pack(
	    "{ss, ss, ss}", "name", "copy_back", "overwrites", "source", "text",
	    "If the deletes were a mistake, copy the missing keys back from "
	    "the target, which has kept them (writes to the source)");
	json_t *steps = json_add_array(way, "steps");

	add_step(steps, "command", preview);
	add_step(steps, "text",
		 "Check that list. Add --exclude for keys that were deleted on "
		 "purpose, locks, and other clients' keys.");
	if (copy_back_loses_acls(r->source)) {
		add_step(steps, "text",
			 "Znodes come back without their own ACLs. Set those "
			 "again, or everybody may be able to read them.");
	}
	if (was_rehearsed) {
		add_step(steps, "text",
			 "The target was used for a rehearsal. Also exclude "
			 "what the test wrote, and then remove --dry-run.");
	} else {
		add_step(steps, "command", command);
	}
	add_step(steps, "text",
		 "Keys that were created again keep their new values. `status "
		 "--key TREE` shows how to get the old ones.");
	kv_free(arguments);
	kv_free(command);
	kv_free(preview);
	return way;
}

static json_t *undelete_json(const struct agent_route *r,
			     const struct latest_deletes *d)
{
	char *command = bring_back_deletes(&r->conf, d);
	json_t *way = json_pack(
	    "{ss, sn, ss}", "name", "undelete", "overwrites", "text",
	    "If the deletes were a mistake, bring the keys back (overwrites "
	    "nothing)");

	add_step(json_add_array(way, "steps"), "command", command);
	kv_free(command);
	return way;
}

static void add_way(json_t *route, json_t *way)
{
	json_t *advice = json_object_get(route, "advice");

	if (!json_is_object(advice)) {
		advice = json_pack("{ss, ss, s[]}", "reason", "mass_delete",
				   "summary", "most keys were deleted", "ways");
		(void)json_object_set_new(route, "advice", advice);
	}
	json_array_append_new(json_object_get(advice, "ways"), way);
}

static bool is_warned_of(const struct agent_route *r,
			 const struct route_status *st)
{
	bool is_standby =
	    agent_role(r) == AGENT_STANDBY && agent_lead(r) != NULL;
	uint64_t lost_ms =
	    is_standby ? lead_bulletin(agent_lead(r))->lost_ms : st->lost_ms;

	return st->phase != ROUTE_CUT &&
	       health_shows_loss(lost_ms, sched_wall(agent_sched(r->agent)));
}

/* Did another route bring the deletes, as the reverse route does to the old
 * store after a cutover? The keys then belong into that route's source. */
static bool is_downstream(const struct agent_route *r)
{
	struct agent_route *other = NULL;

	if (r->source == NULL || r->target == NULL) {
		return false;
	}
	while ((other = agent_next(r->agent, other)) != NULL) {
		struct route_status st;

		agent_status(other, &st);
		if (is_warned_of(other, &st) && agent_feeds(other, r)) {
			return true;
		}
	}
	return false;
}

/* A delete that goes key by key is partly copied before the hold begins, so a
 * refill would miss keys that a backup's history has. */
static bool holds_deletes_with_backup(const json_t *advice,
				      const struct agent_route *r)
{
	const char *reason =
	    json_string_value(json_object_get(advice, "reason"));

	return reason != NULL && strcmp(reason, "deletes_held") == 0 &&
	       find_backup(r) != NULL;
}

void mass_delete_advise(json_t *route, const struct agent_route *r,
			const struct route_status *st)
{
	json_t *advice = json_object_get(route, "advice");
	const struct agent_route *backup;

	if (!is_warned_of(r, st) && !holds_deletes_with_backup(advice, r)) {
		return;
	}
	if (is_downstream(r)) {
		return;
	}
	if (is_warned_of(r, st) && st->deletes.keys > 0) {
		add_way(route, undelete_json(r, &st->deletes));
	}
	/* A route that waits has better ways out, such as a refill. */
	if (!json_is_object(advice) && can_copy_back(r)) {
		add_way(route, copy_back_json(r, st->forgotten != 0));
	}
	backup = find_backup(r);
	if (backup != NULL || is_etcd(r->conf.source)) {
		add_way(route, way_json(r, backup));
	}
}
