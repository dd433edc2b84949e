/* zk_steps.c: makes the steps of a multi from the fates of the nodes, and the
 * results of the ops from those of the steps. zk_plan.h has the rules.
 *
 *   fates --> sets, creates (top down), deletes (bottom up) --> Stats --> ops
 */
#include "store/internal/directories.h"
#include "store/zookeeper/tree/zk_impl.h"
#include "store/zookeeper/write/zk_plan.h"

/* Bytes of a request: xid and type, and the header that ends a multi. */
#define FRAME_BYTES (8 + 9)
#define HEADER_BYTES 9
/* The open ACL: a vector with one entry, world:anyone. */
#define OPEN_ACL_BYTES (4 + 4 + 4 + 5 + 4 + 6)
/* The sets that tag a longer path might not fit into a request. */
#define TAG_PATH_MOST 2048

/* ---- sizes --------------------------------------------------------------- */

static size_t acl_bytes(const struct zk_attrs *attrs)
{
	size_t i, n = 4;

	if (attrs->n == 0) {
		return OPEN_ACL_BYTES;
	}
	for (i = 0; i < attrs->n; i++) {
		n += 12 + attrs->acls[i].scheme.n + attrs->acls[i].id.n;
	}
	return n;
}

static size_t step_bytes(const struct zk_step *s)
{
	size_t n = HEADER_BYTES + 4 + s->node->path.n;

	switch (s->kind) {
	case ZK_STEP_CREATE:
		return n + 4 + s->data.n + acl_bytes(&s->node->acl) + 4;
	case ZK_STEP_SET:
		return n + 4 + s->data.n + 4;
	default:
		return n + 4;
	}
}

size_t zk_plan_bound(const struct store_op *ops, const struct slice *paths,
		     size_t n)
{
	size_t i, path = 0, sum = FRAME_BYTES;

	for (i = 0; i < n; i++) {
		sum += HEADER_BYTES + 4 + paths[i].n + 8;
		path = KV_MAX(path, paths[i].n);
		if (ops[i].kind == STORE_OP_PUT) {
			/* The request has the open ACL, or that of the attrs
			 * and a shorter entry for our login. */
			sum += ops[i].value.n + ops[i].attrs.n + OPEN_ACL_BYTES;
		}
	}
	/* One of them may be created and then set. */
	return sum + HEADER_BYTES + 4 + path + 8;
}

/* ---- steps --------------------------------------------------------------- */

static struct zk_step *add(struct zk_plan *p, enum zk_step_kind kind,
			   struct zk_plan_node *node, int32_t version)
{
	struct zk_step *s = &p->steps[p->n_steps++];

	memset(s, 0, sizeof *s);
	s->kind = kind;
	s->node = node;
	s->version = version;
	s->null = true;
	return s;
}

static bool carries_value(const struct zk_plan_node *node)
{
	return node->op != NULL && node->op->kind == STORE_OP_PUT &&
	       !zk_plan_puts_null(node);
}

static void set_data(struct zk_step *s)
{
	if (carries_value(s->node)) {
		s->null = false;
		s->data = s->node->op->value;
	}
}

/* The data version that the znode must have for a set or a delete; -1: any. */
static int32_t version_for(const struct zk_plan_node *node)
{
	bool guarded = node->op == NULL ||
		       node->op->guard != STORE_GUARD_NONE ||
		       (node->fate == ZK_DELETED && node->op->status != KV_OK);

	return guarded ? node->stat.version : -1;
}

/* The first node with this fate. With `parent`, one that gets null data. */
static struct zk_plan_node *first_of(struct zk_plan *p, enum zk_fate fate,
				     bool parent)
{
	size_t i;

	for (i = 0; i < p->n_nodes; i++) {
		if (p->nodes[i].fate == fate &&
		    (!parent || !carries_value(&p->nodes[i]))) {
			return &p->nodes[i];
		}
	}
	return NULL;
}

/* When the multi would have no set, chooses the node that is created and then
 * set, so that its Stat tells the zxid. Prefers one with null data, as the
 * additional data version does not matter there. NULL: there is a set, or
 * nothing is created.
 */
static struct zk_plan_node *choose_twice(struct zk_plan *p)
{
	struct zk_plan_node *node;

	if (first_of(p, ZK_CHANGED, false) != NULL ||
	    first_of(p, ZK_EMPTIED, false) != NULL) {
		return NULL;
	}
	node = first_of(p, ZK_CREATED, true);
	if (node == NULL) {
		node = first_of(p, ZK_CREATED, false);
	}
	return node != NULL ? node : first_of(p, ZK_REPLACED, false);
}

static bool is_leased(const struct zk_plan_node *node)
{
	return node->op != NULL && node->op->kind == STORE_OP_PUT &&
	       node->op->leased;
}

static void add_fence(struct zk_plan *p)
{
	if (p->fence.path.n > 0) {
		(void)add(p, ZK_STEP_CHECK, &p->fence, -1);
	}
}

/* Is it null data that may come to be a mere parent? */
static bool is_tagged_when_made(const struct zk_plan_node *node)
{
	return !carries_value(node) && !is_leased(node);
}

static void add_creates(struct zk_plan *p)
{
	struct zk_plan_node *twice = choose_twice(p);
	struct zk_step *s;
	size_t i;

	for (i = 0; i < p->n_nodes; i++) {
		struct zk_plan_node *node = &p->nodes[i];

		if (node->fate == ZK_REPLACED) {
			(void)add(p, ZK_STEP_DELETE, node, version_for(node));
		} else if (node->fate != ZK_CREATED) {
			continue;
		}
		s = add(p, ZK_STEP_CREATE, node, -1);
		s->ephemeral = is_leased(node);
		if (node == twice || is_tagged_when_made(node)) {
			p->learn = p->n_steps;
			s = add(p, ZK_STEP_SET, node, 0);
		}
		set_data(s);
		/* A mirrored directory must not have that tag, or a route from
		 * another kind of store would delete it with its last child. */
		if (s->kind == ZK_STEP_SET && p->all_dirs && node->op != NULL &&
		    !carries_value(node)) {
			p->learn = p->n_steps;
			set_data(add(p, ZK_STEP_SET, node, 1));
		}
	}
}

/* The znode is set to null. Shall it be deleted with its last child? The delete
 * of a key with null data does not say so: its original may just have got a
 * child, and so be no key any more. */
static bool gets_tag(const struct zk_plan *p, const struct zk_plan_node *node)
{
	if (node->op == NULL || !node->below || node->path.n > TAG_PATH_MOST) {
		return false;
	}
	if (node->op->kind == STORE_OP_PUT) {
		return zk_plan_is_tagged(p, node) && !p->all_dirs;
	}
	if (node->op->status != KV_OK) {
		return false;
	}
	return !node->null || p->all_dirs || p->keeps_dirs ||
	       zk_plan_is_tagged(p, node);
}

static_assert(ZK_TAG == STORE_REMNANT_VERSION &&
		  ZK_TAG_MOD == STORE_REMNANT_MOD,
	      "store_is_remnant() must recognize the tag");

/* How often the znode is set, so that it has the tag or does not have it. */
static uint32_t count_sets(const struct zk_plan *p,
			   const struct zk_plan_node *node)
{
	uint32_t next = (uint32_t)node->stat.version + 1;
	uint32_t short_by = (ZK_TAG - next) % ZK_TAG_MOD;

	if (carries_value(node)) {
		return 1;
	}
	if (gets_tag(p, node)) {
		return 1 + short_by;
	}
	return short_by == 0 ? 2 : 1;
}

static void add_sets(struct zk_plan *p)
{
	size_t i;

	for (i = 0; i < p->n_nodes; i++) {
		struct zk_plan_node *node = &p->nodes[i];
		int32_t version = version_for(node);

		if (node->fate != ZK_CHANGED && node->fate != ZK_EMPTIED) {
			continue;
		}
		for (uint32_t n = count_sets(p, node); n > 0; n--) {
			p->learn = p->n_steps;
			set_data(add(p, ZK_STEP_SET, node, version));
			version = version < 0 || version == INT32_MAX
				      ? -1
				      : version + 1;
		}
	}
}

/* The nearest znode above a deleted one that is not deleted itself. */
static struct slice find_probe(const struct zk_plan *p,
			       const struct zk_plan_node *node)
{
	while (node->fate == ZK_DELETED && node->parent != ZK_NO_NODE) {
		node = &p->nodes[node->parent];
	}
	return node->fate == ZK_DELETED ? slice_str("/") : node->path;
}

static void add_deletes(struct zk_plan *p)
{
	size_t i;

	for (i = p->n_nodes; i-- > 0;) {
		struct zk_plan_node *node = &p->nodes[i];

		if (node->fate == ZK_DELETED) {
			(void)add(p, ZK_STEP_DELETE, node, version_for(node));
			p->probe = find_probe(p, node);
		}
	}
}

static void measure(struct zk_plan *p)
{
	size_t i;

	p->bytes = FRAME_BYTES;
	for (i = 0; i < p->n_steps; i++) {
		p->bytes += step_bytes(&p->steps[i]);
	}
}

bool zk_plan_sets_again(const struct zk_plan *p, size_t i)
{
	return i + 1 < p->n_steps && p->steps[i + 1].kind == ZK_STEP_SET &&
	       p->steps[i + 1].node == p->steps[i].node;
}

/* The request is too large: keeps only the creates of parents with their tags,
 * as many as fit. (The fence is the first step.) */
static void keep_parents(struct zk_plan *p)
{
	size_t i, n = 0, fence = 0;

	p->bytes = FRAME_BYTES;
	for (i = 0; i < p->n_steps; i++) {
		struct zk_step *s = &p->steps[i];

		if (s->kind == ZK_STEP_CHECK) {
			fence = 1;
		} else if (s->node->fate != ZK_CREATED || s->node->op != NULL) {
			continue;
		} else if (s->kind == ZK_STEP_CREATE &&
			   p->bytes + step_bytes(s) + step_bytes(s + 1) >
			       p->packet) {
			break;
		}
		p->bytes += step_bytes(s);
		p->steps[n++] = *s;
	}
	p->parents_only = n > fence;
	if (n > fence) {
		p->n_steps = n;
		p->learn = ZK_NO_NODE;
	} else {
		measure(p);
	}
}

void zk_plan_steps(struct zk_plan *p)
{
	p->n_steps = 0;
	p->learn = ZK_NO_NODE;
	p->probe = slice_str("/");
	p->parents_only = false;
	add_fence(p);
	add_sets(p);
	add_creates(p);
	add_deletes(p);
	measure(p);
	if (p->bytes > p->packet) {
		keep_parents(p);
	}
}

bool zk_plan_add_witness(struct zk_plan *p, struct slice path, int32_t version)
{
	const struct zk_step check = {.kind = ZK_STEP_CHECK,
				      .node = &p->witness,
				      .version = version,
				      .null = true};

	p->witness.path = path;
	if (p->parents_only || p->bytes + step_bytes(&check) > p->packet) {
		return false;
	}
	memmove(p->steps + 1, p->steps, p->n_steps++ * sizeof *p->steps);
	p->steps[0] = check;
	p->bytes += step_bytes(&check);
	p->learn += p->learn == ZK_NO_NODE ? 0 : 1;
	return true;
}

/* ---- results ------------------------------------------------------------- */

static void op_result(const struct zk_plan_node *node,
		      const struct zk_stat *stat, uint64_t zxid)
{
	struct store_op *op = node->op;

	if (op == NULL || op->status != KV_OK) {
		return;
	}
	op->index = zxid;
	op->version = (struct store_version){0};
	if (op->kind == STORE_OP_PUT) {
		op->version.a = stat == NULL ? 1 : (uint64_t)stat->version + 1;
		op->version.b = stat == NULL ? zxid : (uint64_t)stat->czxid;
		/* Not that of `stat`, which may have an ACL that nobody saw. */
		op->acl_stamp = zk_acl_stamp(
		    zk_plan_creates(node)
			? &(struct zk_stat){.czxid = (int64_t)op->version.b}
			: &node->stat);
	}
}

static void note_seen(struct zk_plan *p)
{
	size_t i;

	for (i = 0; i < p->n_nodes; i++) {
		const struct zk_plan_node *node = &p->nodes[i];

		if (node->fate == ZK_DELETED) {
			zk_seen_drop(p->seen, node->path);
		} else if (node->op == NULL && node->fate == ZK_CREATED) {
			zk_seen_add(p->seen, node->path);
		} else if (node->op == NULL && node->known == ZK_THERE &&
			   !node->assumed) {
			zk_seen_add(p->seen, node->path);
		}
	}
}

static void note_stand_ins(struct zk_plan *p)
{
	size_t i;

	for (i = 0; p->stand_ins != NULL && i < p->n_nodes; i++) {
		const struct zk_plan_node *node = &p->nodes[i];

		if (node->stands_in) {
			zk_seen_add(p->stand_ins, node->path);
		} else if (node->fate != ZK_KEEP) {
			zk_seen_drop(p->stand_ins, node->path);
		}
	}
}

/* Was this another znode than the one that the guard meant? */
static bool is_another(const struct zk_step *s, const struct zk_stat *stat)
{
	const struct zk_plan_node *node = s->node;

	return node->fate == ZK_CHANGED && node->op != NULL &&
	       node->op->guard == STORE_GUARD_VERSION &&
	       (uint64_t)stat->czxid != node->op->expect.b;
}

unsigned zk_plan_done(struct zk_plan *p, const struct zk_stat *stats,
		      uint64_t zxid)
{
	unsigned others = 0;
	size_t i;

	for (i = 0; i < p->n_steps; i++) {
		const struct zk_step *s = &p->steps[i];

		if (s->kind == ZK_STEP_SET) {
			op_result(s->node, &stats[i], zxid);
			others += !zk_plan_sets_again(p, i) &&
				  is_another(s, &stats[i]);
		} else {
			op_result(s->node, NULL, zxid);
		}
	}
	note_seen(p);
	note_stand_ins(p);
	return others;
}

/* ---- an unknown outcome -------------------------------------------------- */

/* Does the present state of the znode show that step i was done? All changes of
 * a multi have the same zxid: *zxid is that of the steps before, or 0. */
static bool shows_step(const struct zk_plan *p, size_t i, uint64_t *zxid)
{
	const struct zk_step *s = &p->steps[i];
	const struct zk_plan_node *node = s->node;
	int64_t version = -1, owner = is_leased(node) ? p->owner : 0;

	if (node->op == NULL || zk_plan_sets_again(p, i)) {
		return true; /* the next step, or those of the ops, show more */
	}
	if (s->kind == ZK_STEP_DELETE) {
		return node->fate == ZK_REPLACED || !node->now_there;
	}
	if (!node->now_there || !node->now_same ||
	    node->now.ephemeral_owner != owner) {
		return false;
	}
	if (s->kind == ZK_STEP_CREATE) {
		version = 0;
	} else if (s->version >= 0) {
		version = (int64_t)s->version + 1;
	}
	if (version >= 0 && node->now.version != version) {
		return false;
	}
	if (node->fate == ZK_CREATED || node->fate == ZK_REPLACED
		? node->now.czxid != node->now.mzxid
		: s->version >= 0 && node->now.czxid != node->stat.czxid) {
		return false;
	}
	if (*zxid == 0) {
		*zxid = (uint64_t)node->now.mzxid;
	}
	return *zxid == (uint64_t)node->now.mzxid;
}

bool zk_plan_was_done(struct zk_plan *p, uint64_t *zxid)
{
	size_t i;

	*zxid = 0;
	PRE(!p->parents_only);
	for (i = 0; i < p->n_steps; i++) {
		if (!shows_step(p, i, zxid)) {
			return false;
		}
	}
	for (i = 0; i < p->n_steps; i++) {
		op_result(p->steps[i].node,
			  p->steps[i].kind == ZK_STEP_SET
			      ? &p->steps[i].node->now
			      : NULL,
			  *zxid);
	}
	note_stand_ins(p);
	return true;
}
