/* consul_withhold.c: keeps a write that makes Consul's leader step down from
 * being sent to each new leader.
 *
 * Consul splits a large write into several entries of its raft log. If one of
 * them begins with a certain byte, the log's verifier takes it for a damaged
 * checkpoint, and the leader steps down without applying the write. See
 * https://github.com/hashicorp/consul/issues/23926.
 *
 * Such a write then fails as too large for a while, without being sent. So do
 * all large writes of several keys, because any of them may contain the value.
 * The caller divides those, so that only a value that fails alone is left out.
 *
 * A small edit seldom changes that byte. So after a second such value, all
 * large values of its key fail in the same way.
 *
 * The record is in the client, which all stores with these servers share. */
#include "store/base/hash.h"
#include "store/consul/write/consul_write.h"

#define RAFT_ENTRY_BYTES ((size_t)512 * 1024)
/* More than Consul's encoding adds to an operation. */
#define RAFT_OP_BYTES 768

/* A key of http_client.elections. */
struct write_id {
	struct kv_hash datacenter;
	/* One of these; neither: any write of several keys. */
	struct kv_hash value, key;
};

static bool may_be_split(const struct consul_writing *w)
{
	const struct store_write *req = w->req;
	size_t bytes = w->lock_key.n + w->note_key.n + req->note_value.n;

	for (size_t i = 0; i < req->n_ops; i++) {
		bytes += RAFT_OP_BYTES + CONSUL_OPS_EACH * w->items[i].key.n;
		if (req->ops[i].kind == STORE_OP_PUT) {
			bytes += req->ops[i].value.n;
		}
	}
	return bytes > RAFT_ENTRY_BYTES;
}

static struct write_id id_of_batches(const struct consul *c)
{
	return (struct write_id){
	    .datacenter = kv_hash(slice_str(c->dc == NULL ? "" : c->dc))};
}

static struct write_id id_of(const struct consul_writing *w)
{
	struct write_id id = id_of_batches(w->c);

	if (w->req->n_ops == 1) {
		id.value = kv_hash(w->req->ops[0].value);
	}
	return id;
}

static struct write_id id_of_key(const struct consul_writing *w)
{
	struct write_id id = id_of_batches(w->c);

	PRE(w->req->n_ops == 1);
	id.key = kv_hash(w->items[0].key);
	return id;
}

/* Also forgets the records that have expired. NULL: the write has none. */
static const struct consul_election *find_election(struct consul *c,
						   struct write_id id)
{
	struct slice_map *all = &c->http->elections;
	uint64_t now = sched_now(c->st->sched);

	for (size_t i = all->n; i > 0; i--) {
		const struct consul_election *e = all->items[i - 1]->value;

		if (now - e->at_ms >= CONSUL_WITHHOLD_MS) {
			slice_map_remove(all, all->items[i - 1]->key);
		}
	}
	return slice_map_get(all, slice_of(&id, sizeof id));
}

static void note_election(struct consul *c, struct write_id id, bool is_blamed)
{
	struct consul_election *e = slice_map_put(
	    &c->http->elections, slice_of(&id, sizeof id), sizeof *e);

	if (e != NULL) {
		e->at_ms = sched_now(c->st->sched);
		e->is_blamed = is_blamed;
	}
}

static void withhold(const struct consul_writing *w)
{
	note_election(w->c, id_of(w), true);
	note_election(w->c, id_of_batches(w->c), true);
	if (w->req->n_ops == 1) {
		bool is_second = find_election(w->c, id_of_key(w)) != NULL;

		note_election(w->c, id_of_key(w), is_second);
	}
}

static bool is_withheld(struct consul *c, struct write_id id)
{
	const struct consul_election *e = find_election(c, id);

	return e != NULL && e->is_blamed;
}

static int fail_withheld(struct kv_err *err)
{
	return kv_fail_tagged(
	    err, KV_TOO_LARGE, KV_TAG_REMEDY,
	    "consul: this value makes the leader step down; shorten it to 500 "
	    "KiB, or set "
	    "raft_logstore { backend = \"wal\" } on Consul's servers");
}

int consul_check_withheld(const struct consul_writing *w, struct kv_err *err)
{
	if (!may_be_split(w)) {
		return KV_OK;
	}
	if (is_withheld(w->c, id_of(w)) ||
	    (w->req->n_ops == 1 && is_withheld(w->c, id_of_key(w)))) {
		return fail_withheld(err);
	}
	return KV_OK;
}

void consul_blame_write(const struct consul_writing *w, struct kv_err *err)
{
	/* Writes that reach the log together with the bad one get the same
	 * answers. */
	if (!may_be_split(w)) {
		return;
	}
	if (http_verifier_failed(&w->call)) {
		withhold(w);
		(void)fail_withheld(err);
	} else if (http_lost_leadership(&w->call)) {
		/* Consul reports the error of the first entry. That is this one
		 * if the entry was logged before the bad one. Any election can
		 * cause it, so the write gets a second try, and its outcome
		 * remains unknown. */
		if (find_election(w->c, id_of(w)) == NULL) {
			note_election(w->c, id_of(w), false);
		} else {
			withhold(w);
		}
	}
}
