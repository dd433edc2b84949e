/* outline.c: sums up a tree on a stack. In the order of bytes, "/a-b" comes
 * between "/a" and "/a/c". So the stack has every path that begins the last
 * key, and not only the directories above it. */
#include "agent/rules/outline.h"

#include "store/store.h"

static struct outline_node *last_node(const struct outline *o)
{
	return &o->stack[o->n - 1];
}

static void close_node(struct outline *o)
{
	const struct outline_node *node = &o->stack[--o->n];
	struct outline_node *parent = &o->stack[node->parent];

	if (o->n == 0) {
		o->closed(o->ctx, slice_str("/"), node);
		return;
	}
	parent->keys += node->keys;
	parent->bytes += node->bytes;
	parent->leased += node->leased;
	o->closed(o->ctx, slice_of(o->path, node->length), node);
}

static void push(struct outline *o, struct outline_node node)
{
	mem_grow((void **)&o->stack, &o->cap, o->n + 1, sizeof node);
	o->stack[o->n++] = node;
}

static void open_node(struct outline *o, size_t length)
{
	const struct outline_node *last = last_node(o);
	size_t at = o->path[last->length] == '/' ? o->n - 1 : last->parent;
	struct outline_node *parent = &o->stack[at];
	uint64_t next;
	bool is_sure;

	parent->children++;
	/* A name may also end with a time, or with another number. */
	if (store_name_number(slice_of(o->path, length), &next, &is_sure) &&
	    (is_sure || next <= parent->counter)) {
		parent->sequential++;
		parent->counter = KV_MAX(parent->counter, next);
	}
	push(o, (struct outline_node){.length = length,
				      .depth = parent->depth + 1,
				      .parent = at});
}

static struct outline_node *move_to(struct outline *o, struct slice key)
{
	if (o->n == 0) {
		push(o, (struct outline_node){0});
	}
	if (key.p[0] != '/') {
		return &o->stack[0]; /* STORE_PREFIX_KEY */
	}
	while (o->n > 1 &&
	       !slice_starts(key, slice_of(o->path, last_node(o)->length))) {
		close_node(o);
	}
	mem_grow((void **)&o->path, &o->path_cap, key.n, 1);
	memcpy(o->path, key.p, key.n);
	for (size_t n = last_node(o)->length + 1; n <= key.n; n++) {
		if (n == key.n || key.p[n] == '/') {
			open_node(o, n);
		}
	}
	return last_node(o);
}

void outline_add_key(struct outline *o, struct slice key, uint64_t bytes,
		     bool is_leased)
{
	struct outline_node *node = move_to(o, key);

	node->keys++;
	node->bytes += bytes;
	node->leased += is_leased;
	o->stack[node->parent].leased_children += is_leased;
}

void outline_add_counter(struct outline *o, struct slice key, uint64_t counter,
			 uint64_t children)
{
	struct outline_node *node = move_to(o, key);

	node->counter = KV_MAX(node->counter, counter);
	node->is_emptied = counter > 10 * KV_MAX(children, (uint64_t)1);
}

void outline_finish(struct outline *o)
{
	while (o->n > 0) {
		close_node(o);
	}
}

void outline_free(struct outline *o)
{
	kv_free(o->stack);
	kv_free(o->path);
}
