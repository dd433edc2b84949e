/* roster.c: which of the servers of a URI may be used. */
#include "store/base/roster.h"

#include "store/base/mem.h"

/* A verdict serves the connections that are made within this time, unless one
 * is lost. */
#define FRESH_MS 500

static struct roster *new_roster(struct sched *sched, size_t n)
{
	struct roster *r = kv_calloc(1, sizeof *r + n * sizeof r->standing[0]);

	if (r != NULL) {
		r->sched = sched;
		r->n = n;
		list_init(&r->watches);
	}
	return r;
}

struct roster *roster_get(struct share_table *t, struct sched *sched,
			  const char *kind, char *const *endpoints, size_t n)
{
	struct share_key key = {0};
	struct roster *r = NULL;

	PRE(n > 1);
	share_key_add(&key, "roster");
	share_key_add(&key, kind);
	for (size_t i = 0; i < n; i++) {
		share_key_add(&key, endpoints[i]);
	}
	if (!key.failed) {
		struct share *found = share_find(t, &key, sched);

		r = found != NULL ? kv_container_of(found, struct roster, share)
				  : new_roster(sched, n);
		if (found == NULL && r != NULL) {
			share_add(t, &r->share, &key, sched);
		}
	}
	share_key_free(&key);
	return r;
}

struct roster *roster_retain(struct roster *r)
{
	if (r != NULL) {
		r->share.users++;
	}
	return r;
}

void roster_drop(struct roster *r)
{
	if (r != NULL && share_leave(&r->share)) {
		PRE(r->judge == NULL && list_empty(&r->watches));
		kv_free(r);
	}
}

/* ---- using the servers ---- */

void roster_watch_start(struct roster *r, struct roster_watch *w)
{
	PRE(w->task.run != NULL);
	if (r == NULL || w->is_started) {
		return;
	}
	/* Without a connection, nobody would have noticed a server's restart.
	 */
	if (!roster_is_in_use(r)) {
		r->fresh_until_ms = 0;
	}
	w->is_started = true;
	list_init(&w->link);
	list_push_back(&r->watches, &w->link);
}

void roster_watch_stop(struct roster_watch *w)
{
	if (w->is_started) {
		w->is_started = false;
		list_remove(&w->link);
		sched_unpost(&w->task);
	}
}

bool roster_is_ready(struct roster *r)
{
	if (r == NULL || r->judge == NULL ||
	    sched_now(r->sched) < r->fresh_until_ms) {
		return true;
	}
	r->judge->ask(r->judge, true);
	return false;
}

void roster_note_loss(struct roster *r)
{
	if (r != NULL) {
		r->has_loss = true;
		r->fresh_until_ms = 0;
	}
}

enum roster_standing roster_standing(const struct roster *r, size_t server)
{
	if (r == NULL) {
		return ROSTER_ADMITTED;
	}
	PRE(server < r->n);
	return r->standing[server];
}

bool roster_ask(struct roster *r)
{
	if (r == NULL || r->judge == NULL) {
		return false;
	}
	r->is_asked = true;
	r->judge->ask(r->judge, false);
	return true;
}

bool roster_is_asked(const struct roster *r)
{
	return r != NULL && r->is_asked;
}

static bool has_standing(const struct roster *r, enum roster_standing standing)
{
	for (size_t i = 0; i < r->n; i++) {
		if (r->standing[i] == standing) {
			return true;
		}
	}
	return false;
}

bool roster_is_partly_down(const struct roster *r)
{
	return r != NULL && has_standing(r, ROSTER_ADMITTED) &&
	       has_standing(r, ROSTER_UNCHECKED);
}

const char *roster_complaint(const struct roster *r)
{
	return r == NULL || r->verdict.n_strays == 0 ? NULL : r->verdict.text;
}

/* ---- judging them ---- */

static void notify(struct roster *r)
{
	r->verdicts++;
	r->is_asked = false;
	for (struct list *l = r->watches.next; l != &r->watches; l = l->next) {
		struct roster_watch *w =
		    kv_container_of(l, struct roster_watch, link);

		sched_post(r->sched, &w->task);
	}
}

void roster_forget(struct roster *r)
{
	r->fresh_until_ms = 0;
	for (size_t i = 0; i < r->n; i++) {
		r->standing[i] = ROSTER_ADMITTED;
	}
	r->verdict = (struct roster_verdict){0};
}

void roster_set_judge(struct roster *r, struct roster_judge *judge)
{
	r->judge = judge;
	roster_forget(r);
	if (judge == NULL) {
		notify(r);
	}
}

void roster_begin(struct roster *r)
{
	r->has_loss = false;
}

void roster_publish(struct roster *r, const enum roster_standing *standing,
		    const struct roster_verdict *verdict)
{
	for (size_t i = 0; i < r->n; i++) {
		r->standing[i] = standing[i];
	}
	r->verdict = *verdict;
	r->fresh_until_ms = r->has_loss ? 0 : sched_now(r->sched) + FRESH_MS;
	notify(r);
}

bool roster_is_in_use(const struct roster *r)
{
	return !list_empty(&r->watches);
}
