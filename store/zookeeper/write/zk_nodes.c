/* zk_nodes.c: builds the tree of nodes for a plan (zk_plan.h), and remembers
 * from one write to the next which parents exist. */
#include "store/zookeeper/write/zk_nodes.h"

#include "store/base/hash.h"

/* ---- sets of paths ------------------------------------------------------- */

static uint64_t hash_path(struct slice path)
{
	struct kv_hash h = kv_hash(path);
	uint64_t v;

	memcpy(&v, h.b, sizeof v);
	return v == 0 ? 1 : v;
}

void zk_seen_add(struct zk_seen *s, struct slice path)
{
	uint64_t h = hash_path(path);

	s->slots[h % ZK_SEEN_SLOTS] = h;
}

static size_t n_edges(const struct zk_seen *s)
{
	return KV_MIN(s->next_edge, (size_t)ZK_SEEN_EDGES);
}

bool zk_seen_has(const struct zk_seen *s, struct slice path)
{
	uint64_t h = hash_path(path);
	bool is_there = s->slots[h % ZK_SEEN_SLOTS] == h;

	for (size_t i = 0; !is_there && i < n_edges(s); i++) {
		is_there = s->edges[i] == h;
	}
	return is_there;
}

void zk_seen_drop(struct zk_seen *s, struct slice path)
{
	uint64_t h = hash_path(path);

	if (s->slots[h % ZK_SEEN_SLOTS] == h) {
		s->slots[h % ZK_SEEN_SLOTS] = 0;
	}
	for (size_t i = 0; i < n_edges(s); i++) {
		s->edges[i] = s->edges[i] == h ? 0 : s->edges[i];
	}
}

void zk_seen_clear(struct zk_seen *s)
{
	memset(s, 0, sizeof *s);
}

/* ---- nodes --------------------------------------------------------------- */

static size_t count_segments(struct slice path)
{
	size_t i, n = 0;

	for (i = 0; i < path.n; i++) {
		n += path.p[i] == '/';
	}
	return n;
}

static bool allocate(struct zk_plan *p, const struct store_op *ops,
		     const struct slice *paths, size_t n)
{
	size_t i, tags = p->note == NULL ? 0 : ZK_TAG_MOD;
	size_t most = p->note == NULL ? 0 : count_segments(p->note->key);

	for (i = 0; i < n; i++) {
		most += count_segments(paths[i]);
		if (ops[i].kind == STORE_OP_DELETE || ops[i].value.n == 0) {
			tags += ZK_TAG_MOD;
		}
	}
	for (p->n_slots = 16; p->n_slots < 2 * most; p->n_slots *= 2) {
	}
	p->nodes = arena_alloc(p->arena, most * sizeof *p->nodes);
	p->slots = arena_alloc(p->arena, p->n_slots * sizeof *p->slots);
	/* A node that is replaced, or created and set, takes two steps. One may
	 * be both. The fence and the witness are two more. */
	p->steps =
	    arena_alloc(p->arena, (2 * most + tags + 3) * sizeof *p->steps);
	if (p->nodes == NULL || p->slots == NULL || p->steps == NULL) {
		return false;
	}
	for (i = 0; i < p->n_slots; i++) {
		p->slots[i] = ZK_NO_NODE;
	}
	return true;
}

static bool is_below(struct slice path, struct slice root)
{
	if (root.n <= 1) {
		return path.n > 1;
	}
	return path.n > root.n && slice_below(path, root);
}

/* The slot of the path in the hash table: that of its node, or a free one. */
static size_t *find_slot(struct zk_plan *p, struct slice path)
{
	size_t i = (size_t)hash_path(path) & (p->n_slots - 1);

	while (p->slots[i] != ZK_NO_NODE &&
	       !slice_eq(p->nodes[p->slots[i]].path, path)) {
		i = (i + 1) & (p->n_slots - 1);
	}
	return &p->slots[i];
}

/* Returns the node of the path, and creates it when there is none. ZK_NO_NODE:
 * no memory. */
static size_t intern(struct zk_plan *p, struct slice path, size_t parent)
{
	size_t *slot = find_slot(p, path);
	struct zk_plan_node *node;
	char *text;

	if (*slot != ZK_NO_NODE) {
		return *slot;
	}
	text = arena_alloc(p->arena, path.n + 1);
	if (text == NULL) {
		return ZK_NO_NODE;
	}
	memcpy(text, path.p, path.n);
	text[path.n] = '\0';
	node = &p->nodes[p->n_nodes];
	memset(node, 0, sizeof *node);
	node->path = slice_of(text, path.n);
	node->parent = parent;
	node->below = is_below(path, p->root);
	*slot = p->n_nodes++;
	return *slot;
}

/* The same; also creates the nodes of all znodes above. */
static size_t intern_all(struct zk_plan *p, struct slice path)
{
	size_t i, node = ZK_NO_NODE;

	for (i = 1; i < path.n; i++) {
		if (path.p[i] != '/') {
			continue;
		}
		node = intern(p, slice_of(path.p, i), node);
		if (node == ZK_NO_NODE) {
			return ZK_NO_NODE;
		}
	}
	return intern(p, path, node);
}

/* Notes in all nodes above an op what follows from it. */
static void note_above(const struct zk_plan *p, const struct zk_plan_node *node)
{
	bool known = node->op->guard != STORE_GUARD_ABSENT;
	size_t from = node->op->purge_from;
	size_t prefix = node->path.n - node->op->key.n;
	struct zk_plan_node *up;

	for (up = parent_of(p, node); up != NULL; up = parent_of(p, up)) {
		up->purged =
		    up->purged || (from > 0 && up->path.n >= prefix + from);
		up->delete_below = up->delete_below || is_delete(node);
		up->known_below = up->known_below || known;
		up->note_below = up->note_below || node->op == p->note;
	}
}

int zk_plan_build(struct zk_plan *p, struct store_op *ops,
		  const struct slice *paths, size_t n, struct kv_err *err)
{
	size_t i, at;
	int rv;

	PRE(n > 0);
	p->top.path = slice_str("/");
	p->top.note_below = p->note != NULL;
	if (!allocate(p, ops, paths, n)) {
		goto no_memory;
	}
	for (i = 0; i < (p->note == NULL ? n : n + 1); i++) {
		struct store_op *op = i < n ? &ops[i] : p->note;

		at = intern_all(p, i < n ? paths[i] : op->key);
		if (at == ZK_NO_NODE) {
			goto no_memory;
		}
		if (p->nodes[at].op != NULL) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "zookeeper: a write names the key of its own note");
		}
		p->nodes[at].op = op;
		note_above(p, &p->nodes[at]);
		if (op->kind == STORE_OP_PUT) {
			rv = zk_attrs_decode(p->arena, op->attrs,
					     &p->nodes[at].attrs, err);
			if (rv != KV_OK) {
				return rv;
			}
			p->nodes[at].put_acl = p->nodes[at].attrs;
		}
	}
	return KV_OK;
no_memory:
	return kv_fail(err, KV_NO_MEMORY, "zookeeper: no memory for a write");
}

static void forget_node(struct zk_plan_node *node)
{
	node->known = ZK_UNREAD;
	node->data_known = false;
	node->acl_known = node->custom_acl = false;
	node->acl_progress = ZK_ACL_UNSEEN;
	node->assumed = false;
}

void zk_plan_forget(struct zk_plan *p)
{
	size_t i;

	p->careful = true;
	for (i = 0; i < p->n_nodes; i++) {
		forget_node(&p->nodes[i]);
	}
}

void zk_plan_forget_above(struct zk_plan *p)
{
	size_t i;

	p->careful_above = true;
	for (i = 0; i < p->n_nodes; i++) {
		if (p->nodes[i].op == NULL) {
			forget_node(&p->nodes[i]);
		}
	}
}

bool zk_plan_failed_above(const struct zk_plan *p, size_t i, bool exists)
{
	const struct zk_plan_node *node;

	if (i >= p->n_steps || p->steps[i].kind != ZK_STEP_CREATE) {
		return false;
	}
	node = p->steps[i].node;
	if (!exists && node->parent != ZK_NO_NODE) {
		node = &p->nodes[node->parent];
	}
	return node->op == NULL;
}

bool zk_plan_failed_guess(const struct zk_plan *p, size_t i)
{
	return i < p->n_steps && p->steps[i].kind == ZK_STEP_CREATE &&
	       p->steps[i].node->op == NULL && p->steps[i].node->assumed;
}

void zk_plan_prime(struct zk_seen *s, struct slice root, bool there)
{
	size_t i;

	if (root.n > 1 && !there) {
		zk_seen_add(s, parent_prefix(root));
		return;
	}
	for (i = 2; i <= root.n; i++) {
		if (i == root.n || root.p[i] == '/') {
			zk_seen_add(s, slice_of(root.p, i));
		}
	}
}

void zk_plan_note_missing(struct zk_plan *p, struct zk_plan_node *node)
{
	node->known = ZK_ABSENT;
	if (node->need_acl) {
		zk_seen_drop(p->seen, node->path); /* it was assumed to exist */
	}
	if (node->op == NULL) {
		zk_seen_add(p->seen, parent_prefix(node->path));
	}
}

static void add_edge(struct zk_seen *s, struct slice path)
{
	s->edges[s->next_edge++ % ZK_SEEN_EDGES] = hash_path(path);
}

/* The znode will exist after the multi, and so will all above it. Their later
 * neighbours are as likely to be missing as before. */
static void note_edge(const struct zk_plan *p, const struct zk_plan_node *node)
{
	for (; node != NULL; node = parent_of(p, node)) {
		const struct zk_plan_node *up = parent_of(p, node);
		struct slice neighbours = parent_prefix(node->path);

		add_edge(p->seen, node->path);
		if ((up != NULL && up->fate == ZK_CREATED) ||
		    zk_seen_has(p->seen, neighbours)) {
			add_edge(p->seen, neighbours);
		}
	}
}

static void note_edges(const struct zk_plan *p)
{
	const struct zk_plan_node *first = NULL, *last = NULL;

	for (size_t i = 0; i < p->n_steps; i++) {
		const struct zk_step *s = &p->steps[i];

		if (s->kind == ZK_STEP_CREATE && s->node->op != NULL &&
		    s->node->op != p->note) {
			first = first == NULL ? s->node : first;
			last = s->node;
		}
	}
	note_edge(p, first);
	note_edge(p, last == first ? NULL : last);
}

void zk_plan_note_sent(const struct zk_plan *p)
{
	size_t i;

	note_edges(p);
	for (i = 0; i < p->n_steps; i++) {
		const struct zk_step *s = &p->steps[i];
		const struct zk_plan_node *up = parent_of(p, s->node);

		if (s->kind != ZK_STEP_CREATE) {
			continue;
		}
		if (s->node->op == NULL) {
			zk_seen_add(p->seen, s->node->path);
		}
		if (up != NULL && up->fate == ZK_CREATED) {
			zk_seen_add(p->seen, parent_prefix(s->node->path));
		}
	}
}

void zk_plan_fail_puts_from(struct zk_plan *p, const struct zk_plan_node *top,
			    int status)
{
	for (size_t i = 0; i < p->n_nodes; i++) {
		struct store_op *op = p->nodes[i].op;

		if (op == NULL || op == p->note || op->kind != STORE_OP_PUT) {
			continue;
		}
		for (size_t up = i; up != ZK_NO_NODE;
		     up = p->nodes[up].parent) {
			if (&p->nodes[up] == top) {
				op->status = status;
			}
		}
	}
}
