/* keeper_write.c: the keeper's write of a mark, and the words for one that is
 * denied. */
#include <stdio.h>
#include <unistd.h>

#include "agent/cutover/keeper.h"
#include "store/base/log.h"

void keeper_plan_trial(struct keeper *k, enum mark_side side)
{
	k->write = (struct mark_write){.what = MARK_TRY, .side = side};
}

static void plan_requested(struct mark_write *w, const struct primary_ask *q)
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
	struct mark_write *w = &k->write;

	if (d->action == ACTION_TRY) {
		keeper_plan_trial(k, d->side);
		return;
	}
	/* The write is guarded by what the round has read. */
	*w = (struct mark_write){.what = MARK_PUT,
				 .side = d->side,
				 .previous = k->side[d->side].read.found};
	if (d->action == ACTION_MARK) {
		plan_requested(w, k->ask);
	} else if (d->action == ACTION_RESTORE) {
		w->mark = agent_cut_mark(k->cut);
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

void keeper_begin_write(struct keeper *k)
{
	struct mark_write *w = &k->write;
	bool has_command = k->ask != NULL && k->ask->command != NULL;
	char host[64] = "";

	(void)gethostname(host, sizeof host - 1);
	(void)snprintf(w->mark.by, sizeof w->mark.by, "%s %.40s on %s",
		       has_command ? k->ask->command : "the state file of",
		       k->cut->name, host);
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
	const char *meta = k->stores.conf.meta_prefix;

	return meta == NULL ? CONF_META_DEFAULT : meta;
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

void keeper_note_written(struct keeper *k)
{
	const struct mark_write *w = &k->write;

	if (w->what != MARK_PUT) {
		return;
	}
	if (w->err.status == KV_DENIED) {
		k->denied_ms = keeper_now(k);
		keeper_note_unmarked(k, "written", k->unmarked);
	} else if (w->err.status == KV_OK) {
		k->unmarked[0] = '\0';
		/* The next round follows a mark that was pending. */
		k->again = k->again || k->group.undecided;
		LOG_INFO("missing primary mark written",
			 LOG_S("route", k->cut->name));
	}
}

void keeper_refuse_journal(struct keeper *k)
{
	(void)kv_fail(&k->err, KV_KEY_MODIFIED,
		      "with `ha`, the route that runs afterwards keeps its "
		      "journal below %s at %.200s: grant access there, or set "
		      "meta_prefix",
		      meta_of(k), shown_store(k, k->write.side));
}
