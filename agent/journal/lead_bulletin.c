/* lead_bulletin.c: a leader writes its bulletin, and a standby reads it.
 *
 * A command in the bulletin keeps the standbys from taking the lead. It counts
 * only while the leader keeps writing it again, so that it ends with the lock
 * even if no other agent begins a term.
 */
#include "agent/journal/lead_int.h"

/* After a command's first write. A standby that has read the bulletin just
 * before has taken the lock by then, and the second write fails. */
#define SECOND_WRITE_MS 500
#define RETRY_MS 500
/* How long the answer to lead_ask() waits for its caller. */
#define REFUSAL_MS 250

/* ---- the leader ---- */

static void repeat_write(void *ctx)
{
	struct lead *l = ctx;

	l->posting.is_due = true;
	lead_wake(l);
}

static void write_again_in(struct lead *l, uint64_t ms)
{
	scope_timer_start(&l->run, &l->posting.timer, ms, repeat_write, l);
}

static void write_ended(struct store_write *w)
{
	struct lead *l = w->data;

	kv_free(l->posting.value);
	l->posting.value = NULL;
	(void)scope_end(&l->posting.work);
}

static void cancel_write(void *ctx)
{
	struct lead *l = ctx;

	store_cancel(&l->posting.write.req);
}

static void begin_write(struct lead *l)
{
	struct lead_posting *p = &l->posting;

	p->is_due = false;
	p->has_begun = true;
	p->has_new_command = false;
	scope_timer_stop(&p->timer);
	p->op = (struct store_op){.key = l->head_keys[KEY_BULLETIN]};
	if (bulletin_is_empty(&l->bulletin)) {
		p->op.kind = STORE_OP_DELETE;
	} else {
		p->value =
		    bulletin_format(&l->bulletin, l->journal.term, ++p->beat);
		p->op.value = slice_str(p->value);
	}
	p->write = (struct store_write){.ops = &p->op,
					.n_ops = 1,
					.lock_key = l->lock.key,
					.lock_token = l->lock.token,
					.cb = write_ended,
					.data = l};
	scope_begin(&l->run, &p->work, cancel_write, l);
	if (store_write(l->p.place.store, &p->write) != KV_OK) {
		write_ended(&p->write);
	}
}

static void conclude_write(struct lead *l)
{
	struct lead_posting *p = &l->posting;
	int status = p->write.err.status;

	p->has_begun = false;
	if (status == KV_CANNOT_LOCK) {
		l->lock_is_lost = true;
		l->lost_why = p->write.err;
		lead_wake(l);
	} else if (status != KV_OK && status != KV_KEY_NOT_FOUND) {
		write_again_in(l, RETRY_MS);
	} else if (bulletin_has_command(&l->bulletin) && !p->has_new_command) {
		p->command_writes++;
		write_again_in(l, p->command_writes == 1 ? SECOND_WRITE_MS
							 : l->p.ttl_ms / 3);
	}
}

/* A bulletin counts only once `head` has its term. */
static bool may_write(const struct lead *l)
{
	return l->role == LEAD_LEADER && !lead_is_closing(l) &&
	       journal_has_state(&l->journal);
}

void lead_keep_bulletin(struct lead *l)
{
	struct lead_posting *p = &l->posting;

	if (scope_is_pending(&p->work)) {
		return;
	}
	if (p->has_begun) {
		conclude_write(l);
	}
	if (p->is_due && may_write(l)) {
		begin_write(l);
	}
}

void lead_post(struct lead *l, const struct bulletin *b)
{
	struct lead_posting *p = &l->posting;

	PRE(l->role == LEAD_LEADER);
	if (!bulletin_eq(b, &l->bulletin)) {
		if (b->command_since_ms != l->bulletin.command_since_ms) {
			p->command_writes = 0;
			p->has_new_command = true;
		}
		l->bulletin = *b;
		l->bulletin.ttl_ms = l->p.ttl_ms;
		p->is_due = true;
	}
	if (p->is_due) {
		lead_wake(l);
	}
}

bool lead_has_announced(const struct lead *l)
{
	return l->role == LEAD_LEADER && l->posting.command_writes >= 2;
}

/* ---- a standby ---- */

void lead_note_bulletin(struct lead *l, const struct store_pair *pair,
			uint64_t term)
{
	struct lead_asking *a = &l->asking;
	uint64_t now = sched_now(l->p.place.sched);

	if (pair == NULL) {
		l->bulletin = (struct bulletin){0};
		return;
	}
	bulletin_parse(pair->value, term, &l->bulletin);
	if (!store_version_eq(pair->version, a->version)) {
		a->version = pair->version;
		a->changed_ms = now;
	}
	if (now - a->changed_ms >= KV_MAX(l->bulletin.ttl_ms, l->p.ttl_ms)) {
		l->bulletin.command[0] = '\0';
	}
}

const struct bulletin *lead_bulletin(const struct lead *l)
{
	return &l->bulletin;
}

void lead_ask(struct lead *l)
{
	l->asking.is_wanted = true;
	l->head_due = true;
	lead_wake(l);
}

void lead_answer_ask(struct lead *l)
{
	if (bulletin_has_command(&l->bulletin)) {
		l->asking.refused_until_ms =
		    sched_now(l->p.place.sched) + REFUSAL_MS;
	} else {
		lead_seize(l);
	}
}

bool lead_take_refusal(struct lead *l)
{
	bool is_recent =
	    sched_now(l->p.place.sched) < l->asking.refused_until_ms;

	l->asking.refused_until_ms = 0;
	return is_recent && bulletin_has_command(&l->bulletin);
}
