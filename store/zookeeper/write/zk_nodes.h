/* zk_nodes.h: helpers for the nodes of a plan, which zk_nodes.c and zk_plan.c
 * share. */
#ifndef KV_ZK_NODES_H
#define KV_ZK_NODES_H

#include "store/zookeeper/write/zk_plan.h"

static inline struct zk_plan_node *parent_of(const struct zk_plan *p,
					     const struct zk_plan_node *node)
{
	return node->parent == ZK_NO_NODE ? NULL : &p->nodes[node->parent];
}

static inline bool is_put(const struct zk_plan_node *node)
{
	return node->op != NULL && node->op->kind == STORE_OP_PUT;
}

static inline bool is_delete(const struct zk_plan_node *node)
{
	return node->op != NULL && node->op->kind == STORE_OP_DELETE;
}

/* The path of the parent with the '/' at its end; see struct zk_seen. */
static inline struct slice parent_prefix(struct slice path)
{
	while (path.p[path.n - 1] != '/') {
		path.n--;
	}
	return path;
}

#endif /* KV_ZK_NODES_H */
