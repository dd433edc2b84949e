/* hidden.c: asks again for keys that are quarantined because a store does not
 * let them be read. */
#include "agent/upkeep/rights/hidden.h"

#include "agent/read/stranded.h"
#include "agent/rules/filter.h"
#include "agent/write/reread.h"
#include "store/internal/rights.h"

/* Between two rounds. */
#define FIRST_PAUSE_MS 5000
#define LAST_PAUSE_MS 50000
/* These limit the load on a store to 1,000 names a second. */
#define PAGE_KEYS 250
#define PAGE_MS 250

static uint64_t count_hidden(const struct hidden_keys *h)
{
	return h->u->env->lists.classes[STATE_CLASS_UNREADABLE] +
	       h->filters->n_unlisted;
}

/* Stranded keys share their class with others. */
static uint64_t count_to_check(const struct hidden_keys *h)
{
	const struct route_env *env = h->u->env;
	uint64_t n = count_hidden(h);

	if (stranded_is_possible(env->conf, env->source)) {
		n += env->lists.classes[STATE_CLASS_NAME];
	}
	return n;
}

static void wake(void *ctx)
{
	scope_wake(((struct hidden_keys *)ctx)->u->run);
}

static void pause_for(struct hidden_keys *h, uint64_t ms)
{
	scope_timer_start(h->u->run, &h->timer, ms, wake, h);
}

/* ---- a page of the quarantine ---- */

static void load_work(void *ctx)
{
	struct hidden_keys *h = ctx;
	const struct route_env *env = h->u->env;
	struct arena previous = h->arena; /* it has `after` */

	h->arena = (struct arena){0};
	kv_err_clear(&h->err);
	h->err.status = state_quarantine_page(
	    env->state, env->route, h->after.n > 0 ? h->after : slice_str(""),
	    PAGE_KEYS, &h->arena, &h->entries, &h->n, &h->err);
	if (h->err.status != KV_OK) {
		h->n = 0; /* the next save reports the error */
	}
	h->after = h->n == PAGE_KEYS ? h->entries[h->n - 1].key : slice_str("");
	arena_free(&previous);
}

static void load_done(void *ctx)
{
	struct hidden_keys *h = ctx;

	h->stage = HIDDEN_HAS_PAGE;
	h->has_asked = false;
}

/* The entry's name at the store that is being read. Empty: that store is not
 * asked for it. */
static struct slice name_to_read(struct hidden_keys *h,
				 const struct state_quarantined *q)
{
	const struct route_env *env = h->u->env;
	bool is_stranded = q->cause == STATE_CAUSE_STRANDED;
	struct slice none = slice_of(NULL, 0);
	struct slice key;

	if (state_is_unfit(q->cause)) {
		bool is_asked = h->checks_unfit && h->stage == HIDDEN_AT_SOURCE;

		return is_asked ? q->key : none;
	}
	if (q->class != STATE_CLASS_UNREADABLE && !is_stranded) {
		return none;
	}
	if (h->stage == HIDDEN_AT_SOURCE && is_stranded) {
		/* Nothing reports that an ignored file was removed. With
		 * `delete: all`, the key may be listed without a file. */
		bool has_file = filter_pass(env->conf, q->key) &&
				env->conf->delete_policy != CONF_DELETE_ALL;

		return has_file ? q->key : none;
	}
	if (h->stage == HIDDEN_AT_SOURCE) {
		bool is_hidden = q->cause == STATE_CAUSE_SOURCE_HIDDEN &&
				 env_rights_hide(env, q->key);

		return is_hidden ? q->key : none;
	}
	if ((q->cause != STATE_CAUSE_TARGET_HIDDEN && !is_stranded) ||
	    mapping_to_target(env->mapping, q->key, &h->arena, &key, NULL) !=
		KV_OK) {
		return none;
	}
	return key;
}

/* ---- reading its keys ---- */

/* `pair` NULL: the store lacks the key. */
static bool must_stay(const struct conf_route *conf,
		      const struct state_quarantined *q,
		      const struct store_pair *pair)
{
	if (pair == NULL) {
		return false;
	}
	return pair->unreadable || q->cause == STATE_CAUSE_STRANDED ||
	       (state_is_unfit(q->cause) && !filter_skips(conf, pair->leased));
}

static void hand_over_readable(struct hidden_keys *h)
{
	struct route_env *env = h->u->env;
	struct batch *b = NULL;

	for (size_t i = 0; i < h->n; i++) {
		struct slice source_key = h->entries[i].key;
		struct slice key = name_to_read(h, &h->entries[i]);
		const struct store_pair *pair;

		if (key.n == 0 || !named_has(&h->read, key)) {
			continue;
		}
		pair = named_find(&h->read, key);
		if (must_stay(env->conf, &h->entries[i], pair)) {
			continue;
		}
		if (h->entries[i].cause == STATE_CAUSE_STRANDED) {
			/* A reread would copy the key. */
			upkeep_want(h->u)->reconcile =
			    h->stage == HIDDEN_AT_SOURCE
				? "the file of a listed key is gone"
				: "a listed key is gone from the target";
			continue;
		}
		b = reread_make_room(env, b);
		if (h->stage == HIDDEN_AT_SOURCE) {
			reread_add_seen(env, b, source_key, pair);
		} else {
			reread_add(b, key, source_key, 0);
		}
	}
	if (b != NULL) {
		h->handed = reread_hand_over(env, b);
	}
}

/* A round reads what is below them. */
static void reveal_unlisted(struct hidden_keys *h)
{
	for (size_t i = h->filters->n_unlisted; i-- > 0;) {
		struct slice key = h->filters->unlisted[i];
		const struct store_pair *pair;

		if (!named_has(&h->read, key)) {
			continue;
		}
		pair = named_find(&h->read, key);
		if (pair == NULL || !pair->unreadable) {
			env_reveal(h->u->env, pair != NULL);
			filter_log_drop_unlisted(h->filters, i);
		}
	}
}

/* After an error, the next round tries again. Other parts report a store that
 * does not answer. */
static void read_cb(struct named *read)
{
	struct hidden_keys *h = read->data;

	if (scope_end(&h->reading) && upkeep_may_work(h->u) &&
	    read->page != NULL) {
		hand_over_readable(h);
		if (h->stage == HIDDEN_AT_SOURCE) {
			reveal_unlisted(h);
		}
	}
	named_free(read);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

/* With the last page. A folder reports by itself what has become readable. */
static void ask_for_unlisted(struct hidden_keys *h)
{
	if (h->after.n > 0 || !store_withholds_silently(h->u->env->source)) {
		return;
	}
	for (size_t i = 0; i < h->filters->n_unlisted; i++) {
		named_add(&h->read,
			  slice_dup(&h->arena, h->filters->unlisted[i]));
	}
}

static void read_at(struct hidden_keys *h, enum hidden_stage stage)
{
	const struct route_env *env = h->u->env;

	h->stage = stage;
	h->read = (struct named){
	    .store = stage == HIDDEN_AT_SOURCE ? env->source : env->target,
	    .names_only = true,
	    .cb = read_cb,
	    .data = h};
	for (size_t i = 0; i < h->n; i++) {
		named_add(&h->read, name_to_read(h, &h->entries[i]));
	}
	if (stage == HIDDEN_AT_SOURCE) {
		ask_for_unlisted(h);
	}
	h->has_asked = h->has_asked || h->read.n_keys > 0;
	scope_begin(h->u->run, &h->reading, cancel_read, &h->read);
	named_start(&h->read);
}

/* ---- rounds ---- */

static void load_page(struct hidden_keys *h)
{
	h->stage = HIDDEN_LOADS;
	h->handed = 0;
	scope_submit(h->u->run, &h->job, h->u->env->worker, load_work,
		     load_done, h);
}

static void end_page(struct hidden_keys *h)
{
	/* Neither `wait` nor keys that have become readable are delayed. */
	bool is_paced = h->has_asked && h->handed == 0 && !h->is_first_round;

	if (h->after.n > 0) {
		h->stage = HIDDEN_LOADS;
		pause_for(h, is_paced ? PAGE_MS : 0);
		return;
	}
	h->stage = HIDDEN_RESTS;
	h->is_first_round = false;
	h->handed = 0;
	pause_for(h, h->pause_ms);
	h->pause_ms = KV_MIN(2 * h->pause_ms, LAST_PAUSE_MS);
}

/* A right that was just lost is often granted again soon. */
static void note_new_keys(struct hidden_keys *h)
{
	bool has_more = count_to_check(h) > h->n_before;
	bool is_due_soon =
	    scope_timer_running(&h->timer) && h->pause_ms == FIRST_PAUSE_MS;

	h->n_before = count_to_check(h);
	if (!has_more) {
		return;
	}
	h->pause_ms = FIRST_PAUSE_MS;
	if (h->stage == HIDDEN_RESTS && !is_due_soon) {
		pause_for(h, FIRST_PAUSE_MS);
	}
}

static bool is_waiting(const struct hidden_keys *h)
{
	if (scope_timer_running(&h->timer) || scope_job_is_pending(&h->job) ||
	    scope_is_pending(&h->reading)) {
		return true;
	}
	return h->u->trouble || !upkeep_is_reread(h->u, h->handed);
}

void hidden_step(struct hidden_keys *h)
{
	if (!upkeep_may_work(h->u)) {
		return;
	}
	note_new_keys(h);
	if (is_waiting(h)) {
		return;
	}
	switch (h->stage) {
	case HIDDEN_HAS_PAGE:
		read_at(h, HIDDEN_AT_SOURCE);
		break;
	case HIDDEN_AT_SOURCE:
		read_at(h, HIDDEN_AT_TARGET);
		break;
	case HIDDEN_AT_TARGET:
		end_page(h);
		break;
	case HIDDEN_LOADS:
		load_page(h);
		break;
	case HIDDEN_RESTS:
	default:
		h->checks_unfit = h->wants_unfit;
		h->wants_unfit = false;
		if (count_to_check(h) > 0 || h->checks_unfit) {
			load_page(h);
		}
		break;
	}
}

void hidden_follow(struct hidden_keys *h, bool has_compared)
{
	h->is_first_round = !has_compared && count_hidden(h) > 0;
	h->stage = h->is_first_round ? HIDDEN_LOADS : HIDDEN_RESTS;
	h->pause_ms = FIRST_PAUSE_MS;
	h->n_before = 0;
	h->after = slice_of(NULL, 0);
	h->handed = 0;
}

void hidden_check_unfit(struct hidden_keys *h)
{
	const struct state_list_counts *lists = &h->u->env->lists;

	if (lists->quarantine > lists->classes[STATE_CLASS_UNREADABLE]) {
		h->wants_unfit = true;
		wake(h);
	}
}

bool hidden_has_looked(const struct hidden_keys *h)
{
	return !h->is_first_round;
}

void hidden_clear(struct hidden_keys *h)
{
	arena_free(&h->arena);
}
