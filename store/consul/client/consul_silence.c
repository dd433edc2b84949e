/* consul_silence.c: fails a call when nothing is sent or received for some
 * time. curl's own limit is for the whole call, and would end a long one over a
 * slow link. */
#include <linux/sockios.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "store/consul/client/consul_loop.h"

/* A call is checked so often during that time. */
#define SILENCE_CHECKS 4

void http_note_moved(struct http_call *call)
{
	call->moved_ms = sched_now(call->client->sched);
	call->client->moved_ms = call->moved_ms;
}

static uint64_t patience_ms(const struct http_call *call)
{
	uint64_t ms = call->timeout_ms > 0 ? call->timeout_ms
					   : call->client->servers.timeout_ms;

	/* A server adds up to a sixteenth to the wait. */
	return call->wait_ms + call->wait_ms / 16 + ms;
}

/* Bytes that curl has given to the kernel are still moving when the kernel has
 * fewer to send than before. */
static void check_socket(struct http_call *call)
{
	int unsent = 0;

	if (call->fd >= 0 && ioctl(call->fd, SIOCOUTQ, &unsent) == 0 &&
	    unsent != call->unsent) {
		call->unsent = unsent;
		http_note_moved(call);
	}
}

static void silence_start(struct http_call *call)
{
	sched_timer_start(call->client->sched, &call->silence,
			  patience_ms(call) / SILENCE_CHECKS + 1);
}

static void silence_fire(struct sched_timer *t)
{
	struct http_call *call = kv_container_of(t, struct http_call, silence);
	struct http_client *c = call->client;
	uint64_t moved;

	check_socket(call);
	/* A call without a connection waits for other calls: it is as late as
	 * they are. */
	moved =
	    call->fd < 0 ? KV_MAX(call->moved_ms, c->moved_ms) : call->moved_ms;
	if (sched_now(c->sched) - moved < patience_ms(call)) {
		silence_start(call);
		return;
	}
	(void)snprintf(call->why, sizeof call->why,
		       "nothing was sent or received for %llu ms",
		       (unsigned long long)patience_ms(call));
	http_finished(call, CURLE_OPERATION_TIMEDOUT);
}

void http_submitted(struct http_call *call)
{
	call->unsent = 0;
	call->moved_ms = call->sent_ms = sched_now(call->client->sched);
	call->silence.fire = silence_fire;
	silence_start(call);
}
