/* history_check.c: checks whether both stores still have the history that
 * the route's checkpoint and ledger were made with. See history_check.h for
 * what is compared.
 *
 *   rows_work --> read_both --> check_marks --> judge_answers --> finish
 *                                                 `--> read_past --> finish
 */
#include "agent/route/history_check.h"

#include <stdio.h>

#include "agent/rules/damage.h"
#include "agent/rules/identity/identity.h"
#include "agent/rules/newest.h"
#include "agent/write/history.h"
#include "store/base/job.h"

enum { SOURCE, TARGET };

/* False: the other servers are asked first, see servers_asked(). */
static bool check_servers(struct history_check *c)
{
	const struct server_finding found[] = {
	    {c->source.identity, c->new_source, c->doubt_source},
	    {c->target.identity, c->new_target, c->doubt_target}};

	if (c->canceled) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
	} else if (server_check_ask(&c->servers, found)) {
		return false;
	} else {
		c->err.status =
		    server_check_judge(&c->servers, found, c->n > 0, &c->err);
	}
	return true;
}

static void finish(struct history_check *c)
{
	bool has_result = c->err.status != KV_OK || check_servers(c);

	if (has_result && c->err.status == KV_OK) {
		history_checked(c->env, &c->source, &c->target);
	}
	named_free(&c->read[SOURCE]);
	named_free(&c->read[TARGET]);
	named_free(&c->past);
	if (!has_result) {
		return;
	}
	c->running = false;
	c->strict = false;
	c->done(c);
}

/* How many keys both stores can read in one request. */
static size_t most_keys(const struct history_check *c)
{
	return KV_MIN(store_capabilities(c->env->source)->max_ops,
		      store_capabilities(c->env->target)->max_ops);
}

/* ---- comparing with the ledger ---- */

static void judge_identity(const char *saved, const struct store_origin *o,
			   bool *other, bool *doubt)
{
	enum identity_verdict v = identity_judge(saved, o->identity);

	*other = v == IDENTITY_OTHER;
	*doubt = v == IDENTITY_DOUBT;
}

/* Compares the source's keys with the ledger; sets c->matches, c->moved and
 * c->new_source. *first: the newest key is as the ledger has it. */
static void judge_source_keys(struct history_check *c, bool *first)
{
	c->matches = 0;
	c->moved = 0;
	*first = false;
	for (size_t i = 0; i < c->n; i++) {
		const struct state_row *row = &c->rows[i];
		const struct store_pair *pair =
		    named_find(&c->read[SOURCE], c->source_keys[i]);

		if (pair == NULL) {
			continue; /* the source's log says nothing of it */
		}
		if (pair->unreadable) {
			/* Its row may have an older index than the key, but
			 * not a later one. */
			c->new_source =
			    c->new_source || (pair->index > 0 &&
					      pair->index < row->source_index);
			continue;
		}
		if (!pair->gone && pair->index == row->source_index) {
			c->matches++;
			*first = *first || i == 0;
		} else if (pair->index < row->source_index ||
			   (pair->index <= c->saved_to &&
			    !c->env->pair.active)) {
			/* The key went back, or it has a change that the watch
			 * should have reported before the checkpoint. In a pair
			 * the second is normal: what the reverse route writes
			 * may leave the row as it was. */
			c->new_source = true;
		} else {
			c->moved++; /* the watch will report that change */
		}
	}
}

/* Has the lease of the ledger's leased keys been alive all the time? */
static bool is_kept(const struct route_env *env)
{
	return env->conf->leases == CONF_LEASES_KEEP && !env->leases.fresh;
}

static void judge_target(struct history_check *c)
{
	const char *saved = c->env->history.new_target
				? c->env->history.target_identity
				: c->env->pos.cp.target_identity;
	size_t absent = 0;
	size_t matches = 0;
	size_t n = c->n_written;

	judge_identity(saved, &c->target, &c->new_target, &c->doubt_target);
	c->new_target = c->new_target || c->target.index < c->target_index;
	if (c->env->history.new_target) {
		return;
	}
	for (size_t i = 0; i < c->n_written; i++) {
		const struct state_row *row = &c->written[i];
		const struct store_pair *pair =
		    named_find(&c->read[TARGET], row->key);

		if (pair != NULL && pair->unreadable) {
			n--; /* its version is unknown */
		} else if (pair == NULL && row->leased && !is_kept(c->env)) {
			n--; /* it ended with its lease */
		} else if (pair == NULL) {
			absent++;
		} else if (pair->version.b == row->version_b &&
			   pair->version.a == row->version_a) {
			matches++;
		} else if (pair->version.b == row->version_b &&
			   pair->version.a < row->version_a) {
			c->new_target = true;
		}
	}
	/* In a pair users delete keys on both sides, so missing keys prove
	 * nothing. */
	if (n >= DAMAGE_ENOUGH_MISSING && absent == n && !c->env->pair.active) {
		c->new_target = true;
	}
	c->target_lacks = absent > 0;
	c->doubt_target = c->doubt_target || (c->strict && absent > 0);
	/* If no identity was saved, only a key that matches proves that it is
	 * the same store. */
	if (n > 0 && (absent == n || (saved[0] == '\0' && matches == 0))) {
		c->doubt_target = true;
	}
}

/* ---- the source's past ---- */

/* Reads the keys at the source as of the index `at`. */
static void read_past(struct history_check *c, uint64_t at,
		      void (*cb)(struct named *past))
{
	named_free(&c->past);
	c->past = (struct named){.store = c->env->source,
				 .names_only = true,
				 .at = at,
				 .cb = cb,
				 .data = c};
	for (size_t i = 0; i < c->n; i++) {
		named_add(&c->past, c->source_keys[i]);
	}
	named_start(&c->past);
}

static void fail_at_source(struct history_check *c, const struct kv_err *err)
{
	c->err = *err;
	count_blame(&c->err, COUNT_SOURCE);
	c->source_failed = true;
	finish(c);
}

/* Of the newest keys, some are gone, and only older ones are as the ledger has
 * them. They were deleted, or the source has gone back to just before them. */
static void note_unproven(struct history_check *c)
{
	struct index_range *known = &c->env->history.unproven;
	struct index_range found = {0};

	for (size_t i = 0; i < c->n && found.after == 0; i++) {
		uint64_t index = c->rows[i].source_index;
		const struct store_pair *pair =
		    named_find(&c->read[SOURCE], c->source_keys[i]);

		if (pair == NULL) {
			found.until = KV_MAX(found.until, index);
		} else if (pair->index == index) {
			found.after = index;
		}
	}
	if (found.until <= found.after) {
		return;
	}
	/* The keys of an earlier check may not be deleted yet. */
	if (known->until > found.after) {
		found.after = KV_MIN(found.after, known->after);
		found.until = KV_MAX(found.until, known->until);
	}
	*known = found;
}

/* For a source that cannot read its past. It has the same history if one of the
 * keys is as the ledger has it, or if every one has a later change. Older keys
 * of the ledger would prove nothing: a backup has them, too. */
static void judge_by_other_keys(struct history_check *c)
{
	c->doubt_source = c->matches == 0 && c->moved < c->n;
	if (c->matches > 0) {
		note_unproven(c);
	}
	finish(c);
}

/* The keys as of the checkpoint are here. In the same history the newest key of
 * the ledger has its newest change there. */
static void newest_before_stop_done(struct named *req)
{
	struct history_check *c = req->data;
	const struct store_pair *pair;

	if (req->err.status != KV_OK && req->err.status != KV_HISTORY_LOST) {
		fail_at_source(c, &req->err);
		return;
	}
	pair = req->page == NULL ? NULL : named_find(req, c->source_keys[0]);
	c->doubt_source = pair == NULL || pair->unreadable ||
			  pair->index != c->rows[0].source_index;
	finish(c);
}

/* The keys as of the newest row's index are here. In the same history the key
 * of that row was changed at just that index. */
static void newest_change_done(struct named *req)
{
	struct history_check *c = req->data;
	const struct store_pair *pair;

	if (req->err.status == KV_HISTORY_LOST && c->saved_to > req->at) {
		read_past(c, c->saved_to, newest_before_stop_done);
		return;
	}
	if (req->err.status == KV_HISTORY_LOST) {
		c->doubt_source = true; /* the past is compacted away */
		finish(c);
		return;
	}
	if (req->err.status != KV_OK) {
		fail_at_source(c, &req->err);
		return;
	}
	if (req->page->at != c->rows[0].source_index) {
		judge_by_other_keys(c);
		return;
	}
	pair = named_find(req, c->source_keys[0]);
	if (pair != NULL && pair->unreadable) {
		judge_by_other_keys(c);
		return;
	}
	c->new_source = pair == NULL || pair->index != c->rows[0].source_index;
	finish(c);
}

static void judge_answers(struct history_check *c)
{
	struct state_checkpoint *cp = &c->env->pos.cp;
	bool newest = false;

	judge_identity(c->env->history.new_source
			   ? c->env->history.source_identity
			   : cp->source_identity,
		       &c->source, &c->new_source, &c->doubt_source);
	/* The ledger's indexes were made up by another store object. They are
	 * no sign of a replaced source, and no place to resume from. */
	if (store_capabilities(c->env->source)->local_indexes &&
	    c->source.run != c->env->history.source_run &&
	    (c->n > 0 || c->source_index > 0)) {
		c->doubt_source = true;
		c->source_index = 0;
		c->source_forgot = true;
	}
	c->new_source = c->new_source || c->source.index < c->source_index;
	/* If the source was replaced, the ledger has indexes of the old one
	 * until a reconcile has ended. */
	if (!c->env->history.new_source && !c->source_forgot) {
		judge_source_keys(c, &newest);
	}
	judge_target(c);
	if (c->canceled) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
	}
	/* `unbroken`: the source itself says that its history went on. */
	if (c->canceled || c->n == 0 || newest || c->new_source ||
	    c->doubt_source || c->env->history.new_source ||
	    c->read[SOURCE].page->unbroken) {
		finish(c);
	} else {
		read_past(c, c->rows[0].source_index, newest_change_done);
	}
}

/* ---- reading both stores ---- */

static void reads_done(struct history_check *c)
{
	for (int side = SOURCE; side <= TARGET; side++) {
		if (c->read[side].page == NULL) {
			c->err = c->read[side].err;
			count_blame(&c->err, side == SOURCE ? COUNT_SOURCE
							    : COUNT_TARGET);
			c->source_failed = side == SOURCE;
			finish(c);
			return;
		}
	}
	c->source = c->read[SOURCE].page->origin;
	c->target = c->read[TARGET].page->origin;
	judge_answers(c);
}

/* That the target is primary matters more than that the source is down. */
static void marks_checked(struct marks_check *m)
{
	struct history_check *c =
	    kv_container_of(m, struct history_check, marks);

	if (m->err.status == KV_OK || (c->read[SOURCE].page == NULL &&
				       m->err.status != KV_BAD_ARGUMENT)) {
		reads_done(c);
		return;
	}
	c->err = m->err;
	finish(c);
}

/* A mark may name the source by its identity, so this comes after the reads. */
static void check_marks(struct history_check *c)
{
	struct marks *marks = c->env->marks;
	const char *saved[2] = {c->env->pos.cp.source_identity,
				c->env->pos.cp.target_identity};

	if (marks == NULL || c->read[TARGET].page == NULL) {
		reads_done(c);
		return;
	}
	if (c->canceled) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
		finish(c);
		return;
	}
	for (int side = SOURCE; side <= TARGET; side++) {
		const struct store_page *page = c->read[side].page;

		(void)snprintf(marks->identity[side], STORE_IDENTITY_MAX, "%s",
			       page != NULL ? page->origin.identity
					    : saved[side]);
	}
	c->marks = (struct marks_check){.marks = marks, .cb = marks_checked};
	if (c->read[SOURCE].page != NULL) {
		c->marks.source = MARKS_NEED_SOURCE;
	}
	if (!marks_check_start(&c->marks)) {
		marks_checked(&c->marks);
	}
}

static void read_cb(struct named *read)
{
	struct history_check *c = read->data;

	if (--c->pending == 0) {
		check_marks(c);
	}
}

static void read_both(struct history_check *c)
{
	size_t most = KV_MIN(most_keys(c), HISTORY_CHECK_KEYS);
	size_t n = 0;

	c->read[SOURCE] = (struct named){.store = c->env->source,
					 .needs_origin = true,
					 .names_only = true,
					 .with_gone = true,
					 .since = c->env->pos.pulled_run,
					 .cb = read_cb,
					 .data = c};
	c->read[TARGET] = (struct named){.store = c->env->target,
					 .needs_origin = true,
					 .names_only = true,
					 .cb = read_cb,
					 .data = c};
	/* Rows without a source key are left out. */
	for (size_t i = 0; i < c->n && n < most; i++) {
		if (mapping_to_source(c->env->mapping, c->rows[i].key,
				      &c->arena, &c->source_keys[n],
				      NULL) == KV_OK) {
			named_add(&c->read[SOURCE], c->source_keys[n]);
			c->rows[n++] = c->rows[i];
		}
	}
	c->n = n;
	c->n_written = KV_MIN(c->n_written, most);
	for (size_t i = 0; i < c->n_written; i++) {
		named_add(&c->read[TARGET], c->written[i].key);
	}
	c->pending = 2;
	named_start(&c->read[SOURCE]);
	named_start(&c->read[TARGET]);
}

static void rows_work(struct worker_job *job)
{
	struct history_check *c =
	    kv_container_of(job, struct history_check, job);
	const struct route_env *env = c->env;
	struct state_intent *intents = NULL;
	int64_t *ids = NULL;
	size_t n = 0;

	c->err.status =
	    state_ledger_newest(env->state, env->route, HISTORY_CHECK_KEYS,
				&c->arena, &c->written, &c->n_written, &c->err);
	if (c->err.status == KV_OK && c->is_from_journal) {
		c->err.status =
		    state_intents_load(env->state, env->route, &c->arena,
				       &intents, &ids, &n, &c->err);
	}
	if (c->err.status == KV_OK) {
		c->n = newest_at_source(c->written, c->n_written, intents, n,
					&c->arena, &c->rows);
		c->n_written = newest_without_deleted(c->written, c->n_written,
						      intents, n);
	}
}

static void rows_done(struct worker_job *job)
{
	struct history_check *c =
	    kv_container_of(job, struct history_check, job);

	if (c->canceled && c->err.status == KV_OK) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
	}
	if (c->err.status != KV_OK) {
		finish(c);
		return;
	}
	if (c->n > 0 && !c->env->history.new_source) {
		/* The reverse route of a pair may have seen a later state of
		 * the source, and saved rows of it. */
		c->source_index =
		    KV_MAX(c->source_index, c->rows[0].source_index);
	}
	read_both(c);
}

static void begin(struct history_check *c);

/* The answers may have come from a server that is shunned now. */
static void servers_asked(struct server_check *servers)
{
	struct history_check *c =
	    kv_container_of(servers, struct history_check, servers);

	if (c->canceled) {
		finish(c);
	} else {
		begin(c);
	}
}

void history_check_init(struct history_check *c, struct route_env *env,
			void (*done)(struct history_check *c), void *ctx)
{
	memset(c, 0, sizeof *c);
	c->env = env;
	c->done = done;
	c->ctx = ctx;
	server_check_init(&c->servers, env, servers_asked);
}

void history_check_clear(struct history_check *c)
{
	PRE(!c->running);
	arena_free(&c->arena);
}

static void begin(struct history_check *c)
{
	c->new_source = false;
	c->new_target = false;
	c->doubt_source = false;
	c->doubt_target = false;
	c->source_forgot = false;
	c->source_failed = false;
	c->target_lacks = false;
	c->saved_to = c->env->pos.cp.complete || c->env->pos.cp.keeps_drift
			  ? c->env->pos.saved
			  : 0;
	c->is_from_journal = journal_was_loaded(c->env->journal);
	c->source_index = c->env->pos.cp.source_index;
	c->target_index = c->env->pos.cp.target_index;
	c->n = c->n_written = 0;
	kv_err_clear(&c->err);
	arena_reset(&c->arena);
	if (c->env->state == NULL) {
		read_both(c);
		return;
	}
	job_submit(c->env->worker, &c->job, rows_work, rows_done);
}

void history_check_start(struct history_check *c)
{
	PRE(!c->running);
	c->running = true;
	c->canceled = false;
	server_check_begin(&c->servers);
	begin(c);
}

void history_check_cancel(struct history_check *c)
{
	if (!c->running || c->canceled) {
		return;
	}
	c->canceled = true;
	marks_check_cancel(&c->marks);
	server_check_cancel(&c->servers);
	named_cancel(&c->read[SOURCE]);
	named_cancel(&c->read[TARGET]);
	named_cancel(&c->past);
}
