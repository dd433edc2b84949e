/* guard.c: decides when a route compares the ACLs of its parents. */
#include "agent/upkeep/parents/guard.h"

#include "agent/context/position.h"
#include "agent/read/follow/follow.h"
#include "agent/upkeep/parents/parent_acls.h"
#include "state/saved_files.h"
#include "store/internal/page_nodes.h"

#define POLL_MS 10000
/* A backup has no stamps. */
#define FILE_POLL_MS (10U * 60U * 1000U)

bool guard_applies(const struct route_env *env)
{
	return store_copies_acls(env->target) &&
	       !store_keeps_backups(env->target);
}

/* ---- which znodes may be created ---- */

static bool is_saved_file(const struct store *source)
{
	const char *path = store_uri(source)->path;

	return path != NULL && saved_file_has_name(path);
}

static bool file_keeps(const struct guard *g, enum store_kept wanted)
{
	const struct store_peek *file = &g->restore->file;
	enum store_kept kept = store_kept(g->u->env->source);

	/* A file has no attributes as long as all are the defaults. */
	for (size_t i = 0; kept == STORE_KEPT_NONE && i < file->n_manifests;
	     i++) {
		if (file->manifests[i].kept == wanted) {
			return true;
		}
	}
	return kept == wanted;
}

/* Do znodes go to a server that may have protected them, without an option that
 * chooses their ACLs? A route that is exempt has no other values to give the
 * applications. */
static bool must_guess_acls(const struct guard *g)
{
	const struct route_env *env = g->u->env;

	return store_has_counters(env->target, env->target) &&
	       store_must_guess_acls(env->target) &&
	       !open_target_is_exempt(env);
}

/* Would znodes come back from a backup that lacks the ACLs that they had? */
static bool lacks_acls(const struct guard *g)
{
	return must_guess_acls(g) && file_keeps(g, STORE_KEPT_ZNODES);
}

/* A value that was saved without its ACL may be a secret. */
static void close_saved_values(const struct guard *g,
			       struct store_acl_rules *rules)
{
	if (must_guess_acls(g) && is_saved_file(g->u->env->source) &&
	    !g->restore->has_saved_acls) {
		rules->closes_heirs = true;
		rules->no_public_heirs = STORE_FORMER_ACL_UNKNOWN;
	}
}

/* May the ACLs in the source's file name a login that has been revoked? In an
 * empty tree, and where the prefix has kept its logins, nothing suggests that.
 * But the prefix is no evidence for keys that were deleted long ago. */
static bool doubts_logins(const struct guard *g,
			  const struct parent_acls_result *result)
{
	const struct route_env *env = g->u->env;
	const struct restore *restore = g->restore;
	uint64_t servers_own = store_uri(env->target)->prefix_n == 0 ? 1 : 0;

	if (!env->conf->is_once || store_uri(env->source)->path == NULL ||
	    store_says(env->target, "acls", "copy")) {
		return false;
	}
	if (is_saved_file(env->source)) {
		return true;
	}
	if (store_prefix_node(env->target).children <= servers_own) {
		return false;
	}
	return !restore->result.has_file || restore->file.undoes_after != 0 ||
	       result->has_lost_login;
}

static void limit_acls(struct guard *g, const struct parent_acls_result *result)
{
	struct route_env *env = g->u->env;
	struct env_acls limits = {.closes_prefix = result->closes_prefix,
				  .no_public_keys = g->access.no_public_keys};

	limits.rules.no_public_heirs = g->access.no_public_heirs;
	limits.rules.no_open_copies = g->access.no_open_copies;
	close_saved_values(g, &limits.rules);
	if (result->is_prefix_open) {
		limits.rules.no_creates = "the target's prefix is open, and "
					  "the source's is not; see the "
					  "entry /. of this list";
	} else if (lacks_acls(g)) {
		limits.rules.no_creates =
		    "the file lacks its ACL, so it may have been protected; "
		    "create the prefix with an ACL and add inherit_acls=yes to "
		    "the target's URI, or accept open znodes with acls=open";
	}
	if (doubts_logins(g, result)) {
		limits.rules.no_other_logins =
		    "its saved ACL names a login that its parent lacks, and "
		    "which may have been revoked; accept that ACL with "
		    "acls=copy in the target's URI, or take the parent's with "
		    "inherit_acls=yes";
	}
	env_limit_acls(env, limits);
}

/* ---- searches ---- */

static void poll_cb(void *ctx)
{
	struct guard *g = ctx;

	g->is_due = true;
	scope_wake(g->u->run);
}

static void fail(struct guard *g, const struct kv_err *err)
{
	g->stage = GUARD_IDLE;
	if (g->u->run->canceled) {
		return;
	}
	if (g->is_stage) {
		upkeep_end_stage(g->u, err);
	} else {
		scope_timer_start(g->u->run, &g->timer, POLL_MS, poll_cb, g);
		g->has_failed = true;
	}
}

/* The restore must not protect a prefix that others use. */
static void spare_listed_prefix(struct guard *g)
{
	struct store_parent *prefix =
	    store_parents_find(&g->restore->file.parents, slice_str("/"));

	if (prefix != NULL) {
		prefix->refusal = "it is listed";
	}
}

static uint64_t now_ms(const struct guard *g)
{
	return sched_now(g->u->env->sched);
}

static void note_search(struct guard *g, const struct store_parents *listed)
{
	if (g->has_all) {
		g->whole.exists = true;
		g->whole.sum = g->sum;
		g->whole.doubts = g->doubts;
		g->whole.ms = now_ms(g);
	}
	parent_set_clear(&g->listed);
	for (size_t i = 0; i < listed->n; i++) {
		parent_set_add(&g->listed, &(struct store_parent){
					       .key = listed->items[i].key});
	}
}

static void searched_cb(void *ctx, struct parent_acls_result *result)
{
	struct guard *g = ctx;
	struct route_env *env = g->u->env;
	struct state_acls *acls = position_edit_acls(env);
	bool was_blocked = env->acls.rules.no_creates != NULL;

	if (result->err.status != KV_OK) {
		fail(g, &result->err);
		return;
	}
	acls->prefix = result->record;
	acls->are_lacking |= result->shows_lack;
	g->postponed = result->postponed;
	limit_acls(g, result);
	note_search(g, &result->listed);
	if (g->whole.exists) {
		acls->parents = result->listed.n == 0 ? g->whole.sum : 0;
	}
	if (result->listed.n > 0) {
		spare_listed_prefix(g);
	}
	if (!g->is_stage &&
	    (result->listed.n > 0 || store_keeps_backups(env->source))) {
		scope_timer_start(g->u->run, &g->timer,
				  result->listed.n > 0 ? POLL_MS : FILE_POLL_MS,
				  poll_cb, g);
	}
	if (!g->is_stage && was_blocked && env->acls.rules.no_creates == NULL) {
		upkeep_want(g->u)->reconcile =
		    "the target's prefix is protected";
	}
	g->stage = GUARD_SAVES;
	listing_save(&g->listing, &result->listed);
	scope_wake(g->u->run);
}

/* The source may be open only because it was wiped. That is known when the
 * route has judged the deletes of its children. */
static uint64_t opens_before(const struct guard *g)
{
	if (g->u->mode < UPKEEP_RECONCILES || g->u->env->lists.held > 0) {
		return 0;
	}
	return g->is_stage ? UINT64_MAX : follow_reached(g->u->stream) + 1;
}

/* Can any parent but the prefix and the listed ones need another ACL? */
static bool needs_all(const struct guard *g)
{
	const struct route_env *env = g->u->env;

	if (g->u->mode < UPKEEP_RECONCILES) {
		return false;
	}
	if (store_keeps_backups(env->source)) {
		return !g->whole.exists ||
		       now_ms(g) >= g->whole.ms + FILE_POLL_MS;
	}
	return env->parents.doubts != g->whole.doubts ||
	       env->parents.listed !=
		   (g->whole.exists ? g->whole.sum : env->pos.cp.acls.parents);
}

static void search(struct guard *g)
{
	const struct route_env *env = g->u->env;

	scope_timer_stop(&g->timer);
	g->stage = GUARD_SEARCHES;
	g->is_due = g->has_failed = false;
	g->has_all = needs_all(g);
	g->source_stamp = store_prefix_node(env->source).acl_stamp;
	g->target_stamp = store_prefix_node(env->target).acl_stamp;
	g->sum = env->parents.listed;
	g->doubts = env->parents.doubts;
	parent_acls_begin(&(struct parent_acls_params){
	    .u = g->u,
	    .restored =
		g->restore->result.has_file ? &g->restore->file.parents : NULL,
	    .only_prefix = !g->has_all,
	    .also = g->has_all ? &env->parents.empty.list : &g->listed.list,
	    .opens_before = opens_before(g),
	    .done = searched_cb,
	    .ctx = g});
}

static void access_cb(void *ctx, const struct kv_err *err)
{
	struct guard *g = ctx;
	struct parent_acls_result nothing = {0};

	if (err->status != KV_OK) {
		fail(g, err);
	} else if (guard_applies(g->u->env)) {
		search(g);
	} else if (g->u->env->lists.classes[STATE_CLASS_PARENT] > 0) {
		searched_cb(g, &nothing); /* the settings may have changed */
	} else {
		limit_acls(g, &nothing);
		g->stage = GUARD_SAVES;
		scope_wake(g->u->run);
	}
}

bool guard_checks_access(const struct route_env *env)
{
	return store_has_login(env->source) ||
	       store_has_counters(env->target, env->target) ||
	       env->lists.classes[STATE_CLASS_PARENT] > 0;
}

void guard_begin_access(struct guard *g, bool reconciles)
{
	if (reconciles) {
		g->access.has_passed = false; /* the target may be a new one */
	}
	g->is_stage = true;
	g->has_all = false;
	g->stage = GUARD_ACCESS;
	open_target_check(&g->access, access_cb, g);
}

void guard_begin_parents(struct guard *g)
{
	g->is_stage = true;
	search(g);
}

/* ---- while the route follows ---- */

static bool has_news(const struct guard *g)
{
	const struct route_env *env = g->u->env;

	if (g->is_due ||
	    (g->postponed != 0 && opens_before(g) >= g->postponed)) {
		return true;
	}
	return g->source_stamp != store_prefix_node(env->source).acl_stamp ||
	       g->target_stamp != store_prefix_node(env->target).acl_stamp ||
	       g->sum != env->parents.listed ||
	       g->doubts != env->parents.doubts;
}

void guard_follow(struct guard *g)
{
	g->is_stage = false;
	g->is_due = true;
}

void guard_step(struct guard *g)
{
	struct kv_err ok = {0};

	if (g->stage == GUARD_SAVES && !listing_is_busy(&g->listing)) {
		g->stage = GUARD_IDLE;
		if (g->is_stage && !g->u->run->canceled) {
			upkeep_end_stage(g->u, &ok);
		}
	}
	if (g->stage != GUARD_IDLE || !upkeep_may_work(g->u) || g->u->trouble) {
		return;
	}
	if (guard_applies(g->u->env) &&
	    (g->has_failed ? g->is_due : has_news(g))) {
		search(g);
	}
}

bool guard_is_done(const struct guard *g)
{
	return !guard_applies(g->u->env) ||
	       (g->stage == GUARD_IDLE && !g->has_failed && !has_news(g));
}

void guard_init(struct guard *g, const struct store_registry *registry)
{
	g->access = (struct open_target){.u = g->u, .registry = registry};
	g->listing =
	    (struct listing){.u = g->u, .cause = STATE_CAUSE_PARENT_ACL};
}

void guard_clear(struct guard *g)
{
	parent_set_clear(&g->listed);
	listing_clear(&g->listing);
	open_target_clear(&g->access);
}
