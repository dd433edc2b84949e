/* etcd_window.c: decides how much the server may send to a watch.
 *
 * The stream's window is memory that the server may fill at any time, and it
 * cannot be taken back. So window and queued events together stay within the
 * watch's allowance (store/internal/allowance.h). A larger response shows its
 * size in its first bytes. The rest stays at the server until there is a
 * permit.
 */
#include "store/etcd/watch/etcd_watch.h"

/* Enough for a fast link with a long round trip. */
#define WINDOW_MAX ((size_t)4 * 1024 * 1024)
#define QUEUE_MAX ((size_t)4 * 1024 * 1024)
/* So much of a response that comes in pieces is requested at a time. */
#define PORTION_MAX ((size_t)2 * 1024 * 1024)

bool etcd_window_is_full(struct etcd_watch *ew)
{
	return ew->events.bytes >= KV_MIN(watch_allowance(ew->w), QUEUE_MAX);
}

/* Has the user asked for a batch that the queued events cannot make? */
static bool needs_events(const struct etcd_watch *ew)
{
	return ew->next != NULL && ew->phase == WATCH_LIVE &&
	       !etcd_events_are_held(&ew->events);
}

/* The bytes of a large response that a permit lets the server send next. */
static size_t next_portion(const struct grpc_call *s)
{
	if (grpc_comes_in_pieces(s)) {
		return KV_MIN(grpc_missing(s), PORTION_MAX);
	}
	return grpc_missing(s);
}

static void on_permit(struct store_watch *w)
{
	etcd_window_update(*(struct etcd_watch **)w->impl);
}

void etcd_window_update(struct etcd_watch *ew)
{
	struct grpc_call *s = &ew->stream;
	size_t allowance = watch_allowance(ew->w);
	size_t window = KV_MIN(allowance, WINDOW_MAX);

	if (grpc_incoming(s) > allowance) {
		if (needs_events(ew) && next_portion(s) > grpc_window(s) &&
		    watch_may_hold(ew->w, grpc_incoming(s), on_permit)) {
			grpc_open_window(s, next_portion(s) + window);
		}
	} else if (grpc_window(s) > window / 2) {
		return; /* not worth a packet */
	} else if (needs_events(ew)) {
		grpc_open_window(s, window);
	} else if (!etcd_window_is_full(ew)) {
		grpc_open_window(s,
				 KV_MIN(window, allowance - ew->events.bytes));
	}
}

void etcd_window_received_cb(struct grpc_call *call)
{
	etcd_window_update(kv_container_of(call, struct etcd_watch, stream));
}

/* A fragment stays in memory until the next one has come, so one permit covers
 * all fragments of a response. */
void etcd_window_note_drained(struct etcd_watch *ew)
{
	const struct grpc_call *s = &ew->stream;
	size_t allowance = watch_allowance(ew->w);
	bool is_receiving =
	    grpc_incoming(s) > allowance && next_portion(s) <= grpc_window(s);

	if (!is_receiving && ew->events.open == 0 &&
	    ew->events.bytes <= allowance) {
		watch_drained(ew->w);
	}
}
