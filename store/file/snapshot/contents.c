/* contents.c: loads etcd's database file. It is ordered by revision, so finding
 * any key takes a walk through all changes. That walk builds the index. */
#include "store/file/snapshot/contents.h"

#include "store/base/log.h"

struct load {
	struct contents *c;
	bool with_index;
	uint64_t newest;
};

int contents_no_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "no memory for the keys of the file");
}

static struct slice tree_of(const struct contents *c)
{
	return slice_of(c->tree, c->tree_n);
}

int contents_key_of(struct contents *c, struct slice name, struct slice *key,
		    struct kv_err *err)
{
	struct slice tree = tree_of(c);
	size_t rest;

	*key = (struct slice){0};
	if (name.n == 0) {
		return KV_OK;
	}
	if (!c->is_raw && slice_eq(name, slice_of(tree.p, tree.n - 1))) {
		*key = slice_str(STORE_PREFIX_KEY);
	}
	if (!slice_starts(name, tree)) {
		return KV_OK;
	}
	rest = name.n - tree.n;
	if (!kv_grow((void **)&c->key, &c->key_cap, 1 + rest, 1)) {
		return contents_no_memory(err);
	}
	c->key[0] = '/';
	memcpy(c->key + 1, name.p + tree.n, rest);
	*key = slice_of(c->key, 1 + rest);
	return KV_OK;
}

static bool lacks_only_slash(const struct contents *c, struct slice name)
{
	if (c->is_raw || name.n == 0 || name.p[0] == '/') {
		return false;
	}
	return slice_starts(name, slice_of(c->tree + 1, c->tree_n - 1));
}

static int apply_change(void *ctx, const struct change *change,
			struct kv_err *err)
{
	struct load *l = ctx;
	struct contents *c = l->c;
	struct slice name = change->record.name, key;
	uint64_t offset = change->place.is_delete ? 0 : change->offset;
	bool is_noted = true;

	l->newest = change->place.revision;
	if (!l->with_index ||
	    (c->revision != 0 && change->place.revision > c->revision)) {
		return KV_OK;
	}
	if (contents_key_of(c, name, &key, err) != KV_OK) {
		return err->status;
	}
	if (key.n > 0) {
		is_noted = index_set(&c->keys, key, offset, change->size);
	} else if (lacks_only_slash(c, name)) {
		is_noted = index_set(&c->unslashed, name, offset, change->size);
	}
	return is_noted ? KV_OK : contents_no_memory(err);
}

/* A compaction can remove the newest change, if that is a delete. A server that
 * has never been written to is at revision 1. */
static int note_span(struct contents *c, uint64_t newest, struct kv_err *err)
{
	c->span.oldest = KV_MAX(c->database.compacted, 1);
	c->span.newest = KV_MAX(newest, c->span.oldest);
	if (c->revision == 0) {
		c->revision = c->span.newest;
	}
	return past_check_revision(&c->span, c->revision, err);
}

int contents_load(struct contents *c, bool with_index, struct kv_err *err)
{
	struct load l = {.c = c, .with_index = with_index};
	bool is_first = c->stage == CONTENTS_UNREAD;
	int rv = KV_OK;

	if (c->stage >= (with_index ? CONTENTS_INDEXED : CONTENTS_CHECKED)) {
		return KV_OK;
	}
	if (is_first) {
		rv = database_open(&c->database, c->fd, err);
	}
	if (rv == KV_OK) {
		rv = database_walk(&c->database, NULL, apply_change, &l, err);
	}
	if (rv == KV_OK) {
		rv = note_span(c, l.newest, err);
	}
	if (rv != KV_OK) {
		index_free(&c->keys);
		index_free(&c->unslashed);
		return rv;
	}
	index_sort(&c->keys);
	index_sort(&c->unslashed);
	c->stage = with_index ? CONTENTS_INDEXED : CONTENTS_CHECKED;
	if (is_first && !c->database.has_checksum) {
		LOG_WARN("this is a member's database, which can lack the last "
			 "writes, and has no checksum to verify",
			 LOG_S("file", c->store->uri->path),
			 LOG_U("revision", c->span.newest));
	}
	return KV_OK;
}

int contents_finish(struct contents *c, int rv, struct kv_err *err)
{
	if (rv == KV_OK) {
		rv = database_check_unchanged(&c->database, err);
	}
	if (rv == KV_BROKEN) {
		err->tags |= KV_TAG_DOCUMENT | KV_TAG_SYNTAX;
	}
	return rv == KV_OK ? rv : kv_wrap(err, "%s", c->store->uri->path);
}

void contents_free(struct contents *c)
{
	index_free(&c->keys);
	index_free(&c->unslashed);
	kv_free(c->key);
	kv_free(c->record);
}
