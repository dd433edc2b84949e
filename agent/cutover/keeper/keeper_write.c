/* keeper_write.c: the keeper's write of a mark or a notice, and the words
 * for one that is denied. */
#include <stdio.h>
#include <unistd.h>

#include "agent/cutover/keeper/keeper_int.h"
#include "store/base/log.h"

/* Until a write that nobody has asked for is tried again. */
#define DENIED_MS 300000
#define FAILED_MS 2000

void keeper_plan_trial(struct keeper *k, enum mark_side side)
{
	k->write = (struct mark_write){.what = MARK_TRY, .side = side};
}

static void plan_requested(struct mark_write *w, const struct keeper_ask *q)
{
	PRE(q != NULL && q->mark.there && q->mark.generation != 0);
	w->mark = q->mark;
	if (q->what == PRIMARY_PLEDGE) {
		w->mark.way = MARK_PENDING;
	}
	if (q->lock != NULL && !q->decided) {
		w->lock_key = slice_str(q->lock);
		w->lock_token = q->token;
	}
}

void keeper_plan_write(struct keeper *k)
{
	const struct direction_out *d = &k->decision;
	const struct mark_findings *found = &k->side[d->side].read.found;
	struct mark_write *w = &k->write;

	if (d->action == ACTION_TRY) {
		keeper_plan_trial(k, d->side);
		return;
	}
	/* The write is guarded by what the round has read. */
	*w = (struct mark_write){
	    .what = MARK_PUT, .side = d->side, .previous = found->mark};
	if (d->action == ACTION_MARK) {
		plan_requested(w, k->ask);
	} else if (d->action == ACTION_RESTORE) {
		w->mark = agent_cut_mark(k->cut);
		w->mark.excludes = keeper_saved_excludes(k);
		w->mark.is_forced = agent_cut_is_forced(k->cut);
	} else if (d->action == ACTION_NOTIFY) {
		w->previous = found->notice;
		w->mark = *d->mark;
		w->mark.kind = MARK_NOTICE;
		if (w->mark.way != MARK_FORGOTTEN) {
			w->mark.excludes = keeper_saved_excludes(k);
			/* For the advice of other agents. */
			w->mark.is_forced = agent_cut_is_forced(k->cut);
		}
	} else if (d->action == ACTION_AMEND) {
		w->previous = w->mark = *d->mark;
		w->mark.excludes = keeper_kept_excludes(
		    k, k->side[k->needed].read.found.mark.excludes);
	} else if (d->action == ACTION_COMPLETE) {
		w->mark = *d->mark;
		w->mark.way = MARK_RUNNING;
	} else {
		PRE(d->action == ACTION_WITHDRAW || d->action == ACTION_DELETE);
		PRE(w->previous.there);
		w->what = MARK_DELETE;
	}
}

static void cancel_write(void *write)
{
	mark_write_cancel(write);
}

static void written_cb(struct mark_write *w)
{
	struct keeper *k = w->data;

	(void)scope_end(&k->writing);
}

static void name_author(const struct keeper *k, struct mark *mark)
{
	bool has_command = k->ask != NULL && k->ask->command != NULL;
	char host[64] = "";

	mark->is_put_back = !has_command;
	(void)gethostname(host, sizeof host - 1);
	(void)snprintf(mark->by, sizeof mark->by, "%s %.40s on %s",
		       has_command ? k->ask->command : "the state file of",
		       k->cut->name, host);
}

void keeper_begin_write(struct keeper *k)
{
	struct mark_write *w = &k->write;

	if (k->decision.action != ACTION_AMEND) {
		name_author(k, &w->mark);
	}
	w->marks = &k->stores.at.marks;
	w->cb = written_cb;
	w->data = k;
	scope_begin(&k->scope, &k->writing, cancel_write, w);
	if (!mark_write_start(w)) {
		written_cb(w);
	}
}

/* ---- results ---- */

static const char *meta_of(const struct keeper *k)
{
	return mark_meta(k->stores.conf.meta_prefix);
}

static const char *shown_store(const struct keeper *k, enum mark_side side)
{
	return store_uri(k->stores.named[side])->shown;
}

void keeper_note_unmarked(const struct keeper *k, const char *verb, char *text)
{
	(void)snprintf(text, KV_ERR_TEXT_MAX,
		       "the primary mark below %s cannot be %s at %.200s",
		       meta_of(k), verb, shown_store(k, k->decision.side));
}

/* What lets kvmirror use the meta prefix at this store, as a new string. */
static char *grant_for(const struct store *store, const char *meta)
{
	const char *backend = store_backend(store);

	if (strcmp(backend, "etcd") == 0) {
		return kv_asprintf("run `etcdctl role grant-permission ROLE "
				   "readwrite %s/ --prefix=true` for "
				   "kvmirror's role",
				   meta);
	}
	if (strcmp(backend, "consul") == 0) {
		return kv_asprintf("add `key_prefix \"%s/\" { policy = "
				   "\"write\" }` to the token's policy",
				   meta + 1);
	}
	if (strcmp(backend, "zookeeper") == 0) {
		return kv_asprintf("create the znode %s, and grant kvmirror's "
				   "login cdrwa on it with `setAcl -R`",
				   meta);
	}
	return kv_asprintf("let kvmirror read and write %s", meta);
}

void keeper_refuse_unmarked(struct keeper *k, const char *verb)
{
	const struct store *store = k->stores.named[k->decision.side];
	char *grant = grant_for(store, meta_of(k));

	(void)kv_fail(
	    &k->err, KV_DENIED,
	    "the primary mark below %.60s cannot be %s at %.100s, so "
	    "after a loss of the state file, the old store would "
	    "overwrite it; %s, or accept that risk with --without-mark",
	    meta_of(k), verb, shown_store(k, k->decision.side), grant);
	kv_free(grant);
}

/* When the write may be repeated. */
static uint64_t next_try_ms(const struct keeper *k)
{
	int status = k->write.err.status;

	if (status == KV_OK || status == KV_CANCELED) {
		return 0;
	}
	return keeper_now(k) + (status == KV_DENIED ? DENIED_MS : FAILED_MS);
}

void keeper_note_written(struct keeper *k)
{
	const struct mark_write *w = &k->write;

	if (w->what != MARK_PUT) {
		return;
	}
	if (w->mark.kind == MARK_NOTICE) {
		k->side[w->side].notify_ms = next_try_ms(k);
		k->again = true;
		return;
	}
	k->restore_ms = next_try_ms(k);
	/* The next round writes the notice, or follows a mark that was pending.
	 */
	k->again =
	    w->err.status == KV_OK || k->decision.action == ACTION_RESTORE;
	if (w->err.status == KV_DENIED) {
		keeper_note_unmarked(k, "written", k->unmarked);
	} else if (w->err.status == KV_OK) {
		k->unmarked[0] = '\0';
		LOG_INFO(k->decision.action == ACTION_AMEND
			     ? "exclude removed from the primary mark"
			     : "missing primary mark written",
			 LOG_S("route", k->cut->name));
	}
}

void keeper_refuse_journal(struct keeper *k)
{
	(void)kv_fail(&k->err, KV_REFUSED,
		      "with `ha`, the route that runs afterwards keeps its "
		      "journal below %s at %.200s: grant access there, or set "
		      "meta_prefix",
		      meta_of(k), shown_store(k, k->write.side));
}
