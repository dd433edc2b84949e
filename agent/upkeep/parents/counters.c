/* counters.c: closes the gaps between the source's counters of sequential names
 * and the target's. */
#include "agent/upkeep/parents/counters.h"

#include <inttypes.h>

#include "agent/rules/filter.h"
#include "store/base/log.h"
#include "store/base/text/shown.h"

#define RETRY_MS 5000
/* Listed counters are tried again after this time. Each takes a request, so
 * many of them wait longer. */
#define AGAIN_MS 60000
#define AGAIN_MS_EACH 10
/* A round that takes longer lists its gaps meanwhile. */
#define PATIENCE_MS 5000

static void due_cb(void *ctx)
{
	struct counters *c = ctx;

	c->is_due = true;
	scope_wake(c->u->run);
}

/* ---- the list ---- */

char *counters_describe_behind(size_t n, struct slice parent, uint64_t counter)
{
	char key[SLICE_PRINT_MAX];

	return kv_asprintf(
	    "the route has not raised %zu %s, such as that of %s to %" PRIu64
	    ", so numbers there can repeat: point the application at a new "
	    "parent",
	    n, plural(n, "counter", "counters"),
	    slice_print(parent, key, sizeof key), counter);
}

static void summarize(struct counters *c)
{
	const struct store_parents *list = &c->behind.list;

	kv_free(c->summary);
	c->summary = list->n == 0
			 ? NULL
			 : counters_describe_behind(list->n, list->items->key,
						    list->items->counter);
}

static void add_behind(struct counters *c, struct store_parent parent,
		       bool is_pending)
{
	char *why = is_pending
			? kv_asprintf("its counter of sequential names is "
				      "being raised to %" PRIu64,
				      parent.counter)
			: raising_explain(parent.steps_behind, parent.refusal);

	parent.refusal = why;
	parent.is_optional = is_pending;
	parent_set_add(&c->behind, &parent);
	kv_free(why);
}

static void note_list(struct counters *c)
{
	summarize(c);
	c->owes_listing = c->behind.list.n > 0 ||
			  c->u->env->lists.classes[STATE_CLASS_PARENT] > 0;
	scope_wake(c->u->run);
}

/* Makes the list show what the round has found so far. */
static void list_round(struct counters *c, bool has_ended)
{
	struct parent_set before = c->behind;

	c->behind = (struct parent_set){0};
	for (size_t i = 0; i < c->round.n; i++) {
		struct store_parent parent = c->round.items[i];
		const struct store_parent *listed =
		    parent_set_find(&before, parent.key);

		if (listed != NULL && !has_ended) {
			parent_set_add(&c->behind, listed);
		} else if (parent.steps_behind > 0) {
			add_behind(c, parent,
				   !has_ended && parent.refusal == NULL);
		} else if (listed != NULL && listed->counter > parent.counter &&
			   !parent.is_gone) {
			/* The watch has seen more. */
			parent.counter = listed->counter;
			parent_set_add(&c->waiting, &parent);
		}
	}
	parent_set_clear(&before);
	note_list(c);
}

static void save_list(struct counters *c)
{
	struct store_parents copy = {0};

	for (size_t i = 0; i < c->behind.list.n; i++) {
		(void)!store_parents_add(&copy, c->behind.list.items[i]);
	}
	c->owes_listing = false;
	listing_save(&c->listing, &copy);
}

int counters_load(struct counters *c, int64_t route, struct kv_err *err)
{
	struct state_quarantined *rows = NULL;
	struct arena arena = {0};
	size_t n = 0;
	int status = state_quarantine_by_cause(c->u->env->state, route,
					       STATE_CAUSE_COUNTER, &arena,
					       &rows, &n, err);

	parent_set_clear(&c->loaded);
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		parent_set_add(&c->loaded,
			       &(struct store_parent){
				   .key = listing_parent_of(rows[i].key),
				   .counter = rows[i].source_index,
				   .refusal = rows[i].reason});
	}
	arena_free(&arena);
	return status;
}

void counters_loaded(struct counters *c)
{
	struct route_env *env = c->u->env;

	parent_set_clear(&c->behind);
	c->behind = c->loaded;
	c->loaded = (struct parent_set){0};
	c->owes_listing = c->behind.list.n > 0 && !env_keeps_counters(env);
	if (c->owes_listing) {
		parent_set_clear(&c->behind);
	}
	summarize(c);
	parent_set_clear(&c->waiting);
	parent_set_clear(&env->counters.found);
	env->counters.is_complete = false;
	c->is_stage = c->has_failed = c->has_compared = false;
}

/* ---- rounds ---- */

static void log_raised(const struct counters *c, uint64_t n, uint64_t steps)
{
	if (n > 0) {
		LOG_INFO("counters of sequential names raised",
			 LOG_S("route", c->u->env->conf->name),
			 LOG_U("counters", n), LOG_U("steps", steps));
	}
}

/* The route's own writes report the target's trouble, so this logs nothing. */
static void fail_round(struct counters *c, struct kv_err err)
{
	for (size_t i = 0; i < c->round.n; i++) {
		counters_add_gap(c, &c->round.items[i]);
	}
	c->has_failed = true;
	if (c->is_stage && !c->u->run->canceled) {
		c->is_stage = false;
		blame_store(&err, c->stage == COUNTERS_READS ? COUNT_SOURCE
							     : COUNT_TARGET);
		upkeep_end_stage(c->u, &err);
	} else {
		scope_timer_start(c->u->run, &c->timer, RETRY_MS, due_cb, c);
	}
}

/* A parent that the target lacks may come later, without a change at the
 * source.
 */
static uint64_t first_unchecked(const struct counters *c)
{
	uint64_t index = c->round_at;

	for (size_t i = 0; i < c->round.n; i++) {
		if (c->round.items[i].is_gone) {
			index =
			    KV_MIN(index, KV_MAX(c->round.items[i].index, 1));
		}
	}
	return index;
}

static void end_round(struct counters *c, const struct kv_err *err)
{
	struct route_env *env = c->u->env;

	scope_timer_stop(&c->patience);
	if (err->status != KV_OK) {
		fail_round(c, *err);
	} else {
		list_round(c, true);
		if (c->round_at != 0) {
			env->counters.checked_to = first_unchecked(c);
			c->has_compared = true;
			c->round_at = 0;
		}
		c->is_for_switch = c->is_for_switch && !c->has_compared;
	}
	if (err->status == KV_OK && env->follows &&
	    (c->behind.list.n > 0 || store_keeps_backups(env->source))) {
		scope_timer_start(c->u->run, &c->timer,
				  KV_MAX(AGAIN_MS, c->round.n * AGAIN_MS_EACH),
				  due_cb, c);
	}
	store_parents_free(&c->round);
	store_parents_free(&c->missing);
	c->stage = COUNTERS_IDLE;
	scope_wake(c->u->run);
}

static void answered_cb(struct store_backup *req);

static void ask(struct counters *c, enum counters_stage stage)
{
	static const enum store_backup_action actions[] = {
	    [COUNTERS_RAISES] = STORE_RAISE_COUNTERS,
	    [COUNTERS_READS] = STORE_READ_PARENTS,
	    [COUNTERS_CREATES] = STORE_CREATE_PARENTS};
	struct route_env *env = c->u->env;

	c->stage = stage;
	c->req = (struct store_backup){
	    .action = actions[stage],
	    .parents = stage == COUNTERS_RAISES ? &c->round : &c->missing,
	    .raising = raising_for_gaps(&c->raising, c->raisers, env->conf,
					env->target, &env->pace.keys_out),
	    .cb = answered_cb,
	    .data = c};
	c->raising.limits.is_in_pair = env->pair.active;
	if (c->req.parents->n > 0 &&
	    store_backup(stage == COUNTERS_READS ? env->source : env->target,
			 &c->req) == KV_OK) {
		upkeep_request(c->u, &c->asking, &c->req.req);
	} else {
		end_round(c, &c->req.err);
	}
}

/* The server deletes an empty container by itself, but nothing would delete
 * this copy. So where the option `data` hides all of them, a following route
 * creates only parents that have long been in use. */
static bool is_worth_creating(const struct counters *c,
			      const struct store_parent *parent)
{
	const struct route_env *env = c->u->env;

	if (!parent->is_gone || !parent->is_bare ||
	    env->acls.rules.no_creates != NULL) {
		return false;
	}
	return !env_hides_empty_znodes(env) || !env->follows ||
	       c->is_for_switch || parent->counter > STORE_SMALL_GAP;
}

static void find_missing(struct counters *c)
{
	for (size_t i = 0; !c->has_created && i < c->round.n; i++) {
		if (is_worth_creating(c, &c->round.items[i])) {
			(void)!store_parents_add(
			    &c->missing,
			    (struct store_parent){.key = c->round.items[i].key,
						  .is_bare = true});
		}
	}
	store_parents_sort(&c->missing);
}

static void answered_cb(struct store_backup *req)
{
	struct counters *c = req->data;

	if (!scope_end(&c->asking) && req->err.status == KV_OK) {
		(void)kv_fail(&req->err, KV_CANCELED,
			      "the route has restarted");
	}
	if (req->err.status != KV_OK) {
		end_round(c, &req->err);
	} else if (c->stage == COUNTERS_RAISES) {
		log_raised(c, req->changed, req->read);
		store_parents_free(&c->missing);
		find_missing(c);
		ask(c, COUNTERS_READS);
	} else if (c->stage == COUNTERS_READS) {
		for (size_t i = 0; i < c->missing.n; i++) {
			struct store_parent *parent = &c->missing.items[i];

			parent->is_bare =
			    !parent->is_gone && !parent->hides_acl;
		}
		ask(c, COUNTERS_CREATES);
	} else {
		c->has_created = true;
		ask(c, COUNTERS_RAISES);
	}
}

static void patience_cb(void *ctx)
{
	struct counters *c = ctx;

	list_round(c, false);
	scope_timer_start(c->u->run, &c->patience, AGAIN_MS, patience_cb, c);
}

static void add_all(struct parent_set *to, const struct store_parents *from)
{
	for (size_t i = 0; i < from->n; i++) {
		const struct store_parent *parent = &from->items[i];

		if (parent->counter > 0) {
			parent_set_add(to, &(struct store_parent){
					       .key = parent->key,
					       .counter = parent->counter,
					       .index = parent->index,
					       .is_bare = parent->is_bare});
		}
	}
}

/* A backup has its counters beside its keys. */
static int find_in_file(struct counters *c, struct kv_err *err)
{
	const struct route_env *env = c->u->env;
	struct store_peek file = {.with_parents = true};
	int status = store_peek(env->source, &file, err);

	for (size_t i = 0; i < file.parents.n; i++) {
		struct store_parent *parent = &file.parents.items[i];

		if (parent->is_gone ||
		    !counters_may_matter(env->conf, parent->key)) {
			parent->counter = 0;
		}
	}
	add_all(&c->waiting, &file.parents);
	store_peek_free(&file);
	return status;
}

/* A listing that has skipped no parent also shows which are no longer behind.
 */
static void take_listing(struct counters *c)
{
	struct env_counters *listing = &c->u->env->counters;
	struct store_parents found = parent_set_take(&listing->found);

	if (listing->checked_to != 0) {
		add_all(&c->waiting, &c->behind.list);
	}
	add_all(&c->waiting, &found);
	store_parents_free(&found);
	listing->is_complete = false;
	c->round_at = KV_MAX(listing->first_at, 1);
}

static void begin_round(struct counters *c, bool has_listing)
{
	struct kv_err err = {0};

	scope_timer_stop(&c->timer);
	c->is_due = c->has_failed = c->has_created = false;
	c->has_listed_round = false;
	if (has_listing) {
		take_listing(c);
	} else {
		add_all(&c->waiting, &c->behind.list);
	}
	if (store_keeps_backups(c->u->env->source) &&
	    find_in_file(c, &err) != KV_OK) {
		end_round(c, &err);
		return;
	}
	c->round = parent_set_take(&c->waiting);
	scope_timer_start(c->u->run, &c->patience, PATIENCE_MS, patience_cb, c);
	ask(c, COUNTERS_RAISES);
}

/* ---- walks ---- */

static bool carries(void *ctx, struct slice key)
{
	return filter_pass(((const struct counters *)ctx)->u->env->conf, key);
}

static uint64_t least(void *ctx, struct slice parent)
{
	const uint64_t *next_sequence = key_table_find(
	    &((const struct counters *)ctx)->u->env->watch.numbers, parent);

	return next_sequence == NULL ? 0 : *next_sequence;
}

/* The store whose tree is read. If the source of a reverse route has no
 * counters, the names at the target decide. */
static struct store *original(const struct route_env *env)
{
	bool has_only_names = env->conf->way_back &&
			      !store_has_counters(env->target, env->source);

	return env->conf->counters == CONF_COUNTERS_NAMES || has_only_names
		   ? env->target
		   : env->source;
}

static void answer(struct route_raise *raise, const struct store_counters *walk)
{
	raise->err = walk->err;
	raise->n_behind = walk->n_behind;
	raise->behind = walk->behind;
	raise->no_ttl = walk->no_ttl;
	raise->done(raise);
}

static void list_walk(struct counters *c, const struct store_counters *walk)
{
	parent_set_clear(&c->behind);
	for (size_t i = 0; i < KV_MIN(walk->n_behind, STORE_BEHIND_MAX); i++) {
		const struct store_behind *b = &walk->behind[i];

		add_behind(
		    c,
		    (struct store_parent){.key = b->key,
					  .counter = b->wanted,
					  .steps_behind = b->wanted - b->next,
					  .refusal = b->refused},
		    false);
	}
	note_list(c);
}

static void end_walk(struct counters *c)
{
	struct route_raise *raise = c->now;

	log_raised(c, c->walk.raised, c->walk.steps);
	c->stage = COUNTERS_IDLE;
	c->now = NULL;
	if (raise != NULL) {
		answer(raise, &c->walk);
	} else if (c->walk.err.status != KV_OK) {
		fail_round(c, c->walk.err);
	} else {
		list_walk(c, &c->walk);
	}
	scope_wake(c->u->run);
}

static void walked_cb(struct store_counters *walk)
{
	struct counters *c = walk->data;

	(void)scope_end(&c->asking);
	end_walk(c);
}

static void begin_walk(struct counters *c, struct route_raise *raise)
{
	struct route_env *env = c->u->env;

	c->stage = COUNTERS_WALKS;
	c->now = raise;
	c->walk = (struct store_counters){
	    .from = original(env),
	    .raising = raising_for_gaps(&c->raising, c->raisers, env->conf,
					env->target, &env->pace.keys_out),
	    .dry_run = raise != NULL && raise->dry_run,
	    .names = env->conf->counters == CONF_COUNTERS_NAMES,
	    .carries = carries,
	    .ctx = c,
	    .cb = walked_cb,
	    .data = c};
	if (c->walk.dry_run) {
		raising_pretend(&c->raising);
	}
	if (raise != NULL && env->conf->way_back) {
		c->walk.names = true;
		c->walk.since = raise->since;
		c->walk.least = least;
	}
	if (raise != NULL && !upkeep_may_work(c->u)) {
		(void)kv_fail(&c->walk.err, KV_CANCELED,
			      "the route has restarted");
	} else if (store_raise_counters(env->target, &c->walk) == KV_OK) {
		upkeep_request(c->u, &c->asking, &c->walk.req);
		return;
	}
	end_walk(c);
}

int counters_raise(struct counters *c, struct route_raise *raise,
		   struct kv_err *err)
{
	PRE(raise->done != NULL);
	if (!store_has_counters(c->u->env->target, original(c->u->env))) {
		return kv_fail(
		    err, KV_CALL_NOT_SUPPORTED,
		    "counters can be raised only between two ZooKeeper stores");
	}
	if (!upkeep_may_work(c->u)) {
		return kv_fail(err, KV_REFUSED,
			       "the route is not following the source");
	}
	list_init(&raise->link);
	list_push_back(&c->asked, &raise->link);
	scope_wake(c->u->run);
	return KV_OK;
}

/* ---- when ---- */

/* Keys go first, because they create the parents. */
static bool has_listing(struct counters *c)
{
	const struct env_counters *listing = &c->u->env->counters;

	if (!listing->is_complete || !upkeep_may_work(c->u)) {
		return false;
	}
	upkeep_hurry_watch(c->u, listing->last_at);
	return upkeep_has_passed(c->u, listing->last_at);
}

static void maybe_begin_round(struct counters *c)
{
	bool is_listed;

	if (!upkeep_follows(c->u) || !env_keeps_counters(c->u->env) ||
	    (c->has_failed && !c->is_due)) {
		return;
	}
	is_listed = has_listing(c);
	if (is_listed || c->is_due || c->waiting.list.n > 0) {
		begin_round(c, is_listed);
	}
}

static void maybe_report_loss(struct counters *c)
{
	const struct route_env *env = c->u->env;

	if (env->counters.went_back[0] != '\0' &&
	    c->u->mode >= UPKEEP_RECONCILES && !c->u->dry_run &&
	    !c->u->run->canceled) {
		(void)kv_fail_tagged(&upkeep_want(c->u)->error, KV_HISTORY_LOST,
				     KV_TAG_SOURCE | KV_TAG_WENT_BACK,
				     "the counter of sequential names of %s is "
				     "lower than before",
				     env->counters.went_back);
	}
}

void counters_step(struct counters *c)
{
	struct kv_err ok = {0};

	maybe_report_loss(c);
	add_all(&c->waiting, &c->u->env->counters.created.list);
	parent_set_clear(&c->u->env->counters.created);
	while (c->stage == COUNTERS_IDLE && !list_empty(&c->asked)) {
		begin_walk(c, kv_container_of(list_pop_front(&c->asked),
					      struct route_raise, link));
	}
	if (c->stage == COUNTERS_IDLE) {
		maybe_begin_round(c);
	}
	if (listing_is_busy(&c->listing) || c->u->run->canceled) {
		return;
	}
	if (c->owes_listing && c->u->mode >= UPKEEP_RECONCILES) {
		save_list(c);
	} else if (c->is_stage && c->stage == COUNTERS_IDLE) {
		c->is_stage = false;
		upkeep_end_stage(c->u, &ok);
	}
}

void counters_begin_stage(struct counters *c)
{
	c->is_stage = true;
	if (c->u->env->conf->counters == CONF_COUNTERS_NAMES) {
		begin_walk(c, NULL);
	} else {
		begin_round(c, true);
	}
}

void counters_follow(struct counters *c)
{
	c->has_compared = false;
	c->is_due = store_keeps_backups(c->u->env->source);
}

bool counters_finish(struct counters *c)
{
	if (c->stage == COUNTERS_RAISES && !c->has_listed_round) {
		c->has_listed_round = true;
		list_round(c, false);
	}
	counters_step(c);
	return !c->owes_listing && !listing_is_busy(&c->listing);
}

bool counters_are_done(const struct counters *c)
{
	const struct route_env *env = c->u->env;

	if (!env_keeps_counters(env)) {
		return true;
	}
	if (c->stage != COUNTERS_IDLE || c->is_due || c->waiting.list.n > 0) {
		return false;
	}
	return !env->counters.is_complete && !c->owes_listing &&
	       !listing_is_busy(&c->listing);
}

uint64_t counters_progress(const struct counters *c)
{
	return c->req.read + c->walk.steps + c->walk.read;
}

/* ---- for the watch ---- */

void counters_add_gap(struct counters *c, const struct store_parent *parent)
{
	struct store_parent copy = *parent;

	add_all(&c->waiting, &(struct store_parents){.items = &copy, .n = 1});
	scope_wake(c->u->run);
}

bool counters_update_listed(struct counters *c,
			    const struct store_parent *parent)
{
	struct store_parent *listed = parent_set_find(&c->behind, parent->key);

	if (listed != NULL) {
		listed->counter = KV_MAX(listed->counter, parent->counter);
	}
	return listed != NULL;
}

bool counters_are_level(const struct counters *c)
{
	return c->has_compared && c->stage == COUNTERS_IDLE;
}

void counters_init(struct counters *c, struct upkeep *u,
		   struct raisers *raisers)
{
	c->u = u;
	c->raisers = raisers;
	c->listing = (struct listing){.u = u, .cause = STATE_CAUSE_COUNTER};
	list_init(&c->asked);
}

void counters_clear(struct counters *c)
{
	parent_set_clear(&c->waiting);
	parent_set_clear(&c->behind);
	parent_set_clear(&c->loaded);
	listing_clear(&c->listing);
	kv_free(c->summary);
}
