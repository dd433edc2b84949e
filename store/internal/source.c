/* source.c: passes the calls of source.h on to the backend. */
#include "store/internal/source.h"

#include "store/store_ops.h"

int store_check_writable(const struct store *st, struct kv_err *err)
{
	if (st->only_source == NULL) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "%s can only be a source: %s",
		       st->uri->shown, st->only_source);
}

int source_refuse_write(struct store *st, struct store_write *req)
{
	return kv_fail(&req->err, KV_CALL_NOT_SUPPORTED, "%s", st->only_source);
}

bool store_is_stream(const struct store *st)
{
	return st->is_stream;
}

bool store_is_snapshot(const struct store *st)
{
	return st->is_snapshot;
}

bool store_is_loading(const struct store *st, unsigned *percent)
{
	unsigned ignored;

	return st != NULL && st->impl != NULL && st->ops->is_loading != NULL &&
	       st->ops->is_loading(st, percent != NULL ? percent : &ignored);
}

uint64_t store_progress_ms(const struct store *st)
{
	if (store_is_loading(st, NULL)) {
		return sched_now(st->sched);
	}
	if (st == NULL || st->impl == NULL || st->ops->progress_ms == NULL) {
		return 0;
	}
	return st->ops->progress_ms(st);
}

void store_listen_to_counters(struct store *st,
			      struct store_counter_listener *l)
{
	if (st->ops->listen_to_counters != NULL) {
		st->ops->listen_to_counters(st, l);
	}
}
