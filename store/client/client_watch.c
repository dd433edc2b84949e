/* client_watch.c: hands out the changes of a watch one by one. All but the
 * waiting happens on the loop thread.
 *
 *   kv_next --> a change of the batch is left: copy it
 *           --> else pull the next batch, and wait for it or for the timer
 *
 * A pull goes on when the caller stops waiting. The next kv_next gets what it
 * has brought.
 */
#include "store/client/client_int.h"

struct kv_watch {
	struct kv_client *c;
	char *dir;
	struct store_watch *watch;
	struct store_next next;
	bool pulling;		   /* `next` is under way */
	struct store_batch *batch; /* the last one, or NULL */
	size_t pos;		   /* its first change not handed out yet */
	bool begun;		   /* the first batch has come */
	struct kv_err ended;	   /* why the watch has ended */

	/* The caller's thread sets these before the call begins. */
	struct loop_call call;
	struct kv_change *out; /* NULL: the caller waits for the beginning */
	uint32_t wait_ms;
	struct kv_err err;
	bool waiting; /* the call has begun */
	struct sched_timer timer;
};

void kv_change_free(struct kv_change *change)
{
	kv_entry_free(&change->entry);
}

static void end_wait(struct kv_watch *w, int status, const char *text)
{
	if (status != KV_OK) {
		(void)kv_fail(&w->err, status, "watch %s: %s", w->dir, text);
	}
	sched_timer_stop(&w->timer);
	w->waiting = false;
	loop_call_end(&w->call);
}

/* Copies the next change for the caller. */
static void hand_out(struct kv_watch *w)
{
	const struct store_change *from = &w->batch->changes[w->pos];
	bool deleted = from->action == STORE_DELETE;

	w->out->deleted = deleted;
	if (!client_entry(&w->out->entry, from->key,
			  deleted || from->unreadable ? NULL : &from->value)) {
		end_wait(w, KV_NO_MEMORY, "no memory");
		return;
	}
	w->out->entry.index = from->index;
	w->out->entry.version = from->version;
	w->pos++;
	end_wait(w, KV_OK, NULL);
}

static void next_done(struct store_next *next);

static void pull(struct kv_watch *w)
{
	if (w->pulling) {
		return;
	}
	store_batch_free(w->batch);
	w->batch = NULL;
	w->pos = 0;
	w->next = (struct store_next){.cb = next_done, .data = w};
	w->pulling = true;
	if (store_watch_next(w->watch, &w->next) != KV_OK) {
		w->pulling = false;
		w->ended = w->next.err;
	}
}

/* Goes on until the caller has what it waits for. */
static void step(struct kv_watch *w)
{
	if (!w->waiting) {
		return;
	}
	if (w->out == NULL && w->begun) {
		end_wait(w, KV_OK, NULL);
	} else if (w->out != NULL && w->batch != NULL && w->pos < w->batch->n) {
		hand_out(w);
	} else if (w->ended.status == KV_OK) {
		pull(w);
	}
	if (w->waiting && w->ended.status != KV_OK) {
		w->err = w->ended;
		end_wait(w, KV_OK, NULL);
	}
}

static void next_done(struct store_next *next)
{
	struct kv_watch *w = next->data;

	w->pulling = false;
	w->batch = next->batch;
	w->begun = w->begun || next->err.status == KV_OK;
	w->ended = next->err;
	if (w->watch == NULL) {
		store_batch_free(w->batch);
		loop_call_end(&w->call); /* of kv_watch_close */
		return;
	}
	step(w);
}

static void timer_fire(struct sched_timer *t)
{
	end_wait(kv_container_of(t, struct kv_watch, timer), KV_TIMED_OUT,
		 "no change");
}

static void wait_begin(struct loop_call *call)
{
	struct kv_watch *w = kv_container_of(call, struct kv_watch, call);
	struct sched *s = loop_thread_sched(w->c->thread);

	if (w->c->store == NULL) {
		(void)client_fail_closed(&w->err);
		loop_call_end(call);
		return;
	}
	w->waiting = true;
	if (w->wait_ms != KV_FOREVER) {
		w->timer.fire = timer_fire;
		sched_timer_start(s, &w->timer, w->wait_ms);
	}
	step(w);
}

static void open_begin(struct loop_call *call)
{
	struct kv_watch *w = kv_container_of(call, struct kv_watch, call);
	struct store_watch_params p = {.dir = slice_str(w->dir)};

	if (w->c->store == NULL) {
		(void)client_fail_closed(&w->err);
		loop_call_end(call);
		return;
	}
	w->waiting = true;
	w->watch = store_watch_open(w->c->store, &p);
	if (w->watch == NULL) {
		end_wait(w, KV_NO_MEMORY, "no memory");
		return;
	}
	step(w);
}

int kv_watch(struct kv_client *c, const char *dir, struct kv_watch **out,
	     struct kv_err *err)
{
	struct kv_watch *w = kv_calloc(1, sizeof *w);

	*out = NULL;
	if (w != NULL) {
		w->dir = kv_strdup(dir);
	}
	if (w == NULL || w->dir == NULL) {
		kv_free(w);
		return kv_fail(err, KV_NO_MEMORY, "watch %s: no memory", dir);
	}
	client_retain(c);
	w->c = c;
	w->call.begin = open_begin;
	loop_thread_call(c->thread, &w->call);
	if (w->err.status != KV_OK) {
		int rv = client_result(&w->err, err);

		kv_watch_close(w);
		return rv;
	}
	*out = w;
	return client_result(&w->err, err);
}

int kv_next(struct kv_watch *w, uint32_t wait_ms, struct kv_change *out,
	    struct kv_err *err)
{
	memset(out, 0, sizeof *out);
	kv_err_clear(&w->err);
	w->out = out;
	w->wait_ms = wait_ms;
	w->call.begin = wait_begin;
	loop_thread_call(w->c->thread, &w->call);
	return client_result(&w->err, err);
}

static void close_begin(struct loop_call *call)
{
	struct kv_watch *w = kv_container_of(call, struct kv_watch, call);
	struct store_watch *watch = w->watch;

	store_batch_free(w->batch);
	w->batch = NULL;
	w->watch = NULL;
	/* A store that is closed has freed its watches. */
	if (watch != NULL && w->c->store != NULL) {
		store_watch_close(watch);
	}
	if (!w->pulling) {
		loop_call_end(call); /* else next_done follows */
	}
}

void kv_watch_close(struct kv_watch *w)
{
	if (w == NULL) {
		return;
	}
	w->call.begin = close_begin;
	loop_thread_call(w->c->thread, &w->call);
	client_release(w->c);
	kv_free(w->dir);
	kv_free(w);
}
