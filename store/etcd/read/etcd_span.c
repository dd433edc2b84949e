/* etcd_span.c: the search for the last compaction; see etcd_span.h. */
#include "store/etcd/read/etcd_span.h"

static void read_cb(struct etcd_call *call);

/* Reads one name at a revision; 0: the newest. False: memory is out. */
static bool read_at(struct etcd_span *s, uint64_t revision)
{
	Etcdserverpb__RangeRequest m = ETCDSERVERPB__RANGE_REQUEST__INIT;
	struct arena names = {0};
	struct etcd_range range;
	bool is_sent = etcd_keys_range(&s->e->keys, &names, slice_of(NULL, 0),
				       slice_of(NULL, 0), &range);

	s->asked = revision;
	if (is_sent) {
		m.key = etcd_bytes(range.start);
		m.revision = (int64_t)revision;
		m.keys_only = true;
		is_sent = etcd_call_send(s->e->client, &s->call,
					 "/etcdserverpb.KV/Range", &m.base,
					 false, read_cb);
	}
	arena_free(&names);
	return is_sent;
}

static int take_answer(struct etcd_span *s)
{
	Etcdserverpb__RangeResponse *m;
	struct arena arena = {0};
	int rv;

	if (s->call.err.status == KV_HISTORY_LOST && s->asked != 0) {
		s->compacted = s->asked;
		return KV_OK;
	}
	rv = etcd_range_reply(&s->call, &arena, &m, &s->err);
	if (rv == KV_OK && s->asked == 0) {
		s->found.oldest = s->found.newest =
		    (uint64_t)m->header->revision;
	} else if (rv == KV_OK) {
		s->found.oldest = s->asked;
	}
	if (s->call.err.status == KV_OK) {
		kv_free(s->call.reply);
	}
	arena_free(&arena);
	return rv;
}

static void read_cb(struct etcd_call *call)
{
	struct etcd_span *s = kv_container_of(call, struct etcd_span, call);
	void (*done)(struct etcd_span *) = s->done;

	if (take_answer(s) == KV_OK && s->found.oldest - s->compacted > 1) {
		if (read_at(s, s->compacted +
				   (s->found.oldest - s->compacted) / 2)) {
			return;
		}
		(void)kv_fail(&s->err, KV_NO_MEMORY,
			      "etcd: no memory for a read");
	}
	s->done = NULL;
	done(s);
}

bool etcd_span_start(struct etcd_span *s, struct etcd *e,
		     void (*done)(struct etcd_span *s), void *data)
{
	*s = (struct etcd_span){.e = e, .data = data};
	if (!read_at(s, 0)) {
		return false;
	}
	s->done = done;
	return true;
}

bool etcd_span_cancel(struct etcd_span *s)
{
	if (s->done == NULL) {
		return false;
	}
	s->done = NULL;
	etcd_call_cancel(&s->call);
	return true;
}
