/* resolve.c: a request on the loop; see resolve.h. It ends when its mailbox
 * delivers the end of the lookup, or when its timer fires. */
#include "store/net/resolve.h"

#include <stdio.h>
#include <string.h>
#include <uv.h>

#include "store/base/mem.h"
#include "store/base/status.h"
#include "store/net/names.h"

struct resolve {
	struct name_waiter waiter; /* without a mailbox for an IP address */
	struct sched_timer timer;
	bool ended;
	void (*done)(void *ctx, const struct resolved *r);
	void *ctx;
};

static void describe(int error, char text[RESOLVE_TROUBLE_MAX])
{
	if (error == 0) {
		text[0] = '\0';
	} else if (error == UV_ETIMEDOUT) {
		(void)snprintf(text, RESOLVE_TROUBLE_MAX,
			       "the name lookup timed out");
	} else {
		(void)snprintf(text, RESOLVE_TROUBLE_MAX,
			       "the name lookup failed: %s%s",
			       uv_strerror(error), kv_files_advice(-error));
	}
}

static void finish(struct resolve *r)
{
	void (*done)(void *ctx, const struct resolved *r) = r->done;
	void *ctx = r->ctx;
	struct resolved result;

	names_leave(&r->waiter);
	result.addresses = r->waiter.addresses;
	describe(r->waiter.error, result.trouble);
	resolve_cancel(r);
	done(ctx, &result);
}

static void timer_cb(struct sched_timer *t)
{
	finish(kv_container_of(t, struct resolve, timer));
}

static void lookup_ended_cb(void *ctx, struct list *item KV_UNUSED)
{
	struct resolve *r = ctx;

	if (!r->ended) {
		finish(r);
	}
}

/* How long to wait for the lookup. With a last good answer, at least half of
 * the caller's time is left for using it. */
static uint64_t wait_ms(const struct name_state *name, uint64_t timeout_ms)
{
	uint64_t patience_ms = KV_MIN(RESOLVE_PATIENCE_MS, timeout_ms / 2);

	if (!name->has_answer) {
		return timeout_ms;
	}
	return patience_ms - KV_MIN(name->waited_ms, patience_ms);
}

struct resolve *resolve_start(struct sched *s, const char *host,
			      uint64_t timeout_ms,
			      void (*done)(void *ctx, const struct resolved *r),
			      void *ctx)
{
	struct resolve *r = kv_calloc(1, sizeof *r);
	struct name_state name;

	if (r == NULL) {
		return NULL;
	}
	r->done = done;
	r->ctx = ctx;
	r->timer.fire = timer_cb;
	if (addresses_parse(host, &r->waiter.addresses)) {
		sched_timer_start(s, &r->timer, 0);
		return r;
	}
	r->waiter.mailbox = mailbox_open(sched_uv(s), lookup_ended_cb, r);
	if (r->waiter.mailbox == NULL || !names_ask(host, &r->waiter, &name)) {
		resolve_cancel(r);
		return NULL;
	}
	sched_timer_start(s, &r->timer, wait_ms(&name, timeout_ms));
	return r;
}

void resolve_cancel(struct resolve *r)
{
	if (r == NULL) {
		return;
	}
	PRE(!r->ended);
	r->ended = true;
	sched_timer_stop(&r->timer);
	if (r->waiter.mailbox == NULL) {
		kv_free(r);
		return;
	}
	names_leave(&r->waiter);
	mailbox_close(r->waiter.mailbox, kv_free);
}

void resolved_note_silent(const struct resolved *r, const char *host, size_t i)
{
	if (r->addresses.n > 1) {
		PRE(i < r->addresses.n);
		names_note_silent(host, &r->addresses.all[i]);
	}
}

void resolved_explain(const struct resolved *r, char *text, size_t cap)
{
	size_t n = strlen(text);

	if (r->addresses.n > 0 && r->trouble[0] != '\0') {
		(void)snprintf(text + n, cap - n,
			       " (at its last known address; %s)", r->trouble);
	}
}
