/* tree.h: reads a YAML file into a tree of nodes, with aliases and merge keys
 * resolved. Used only inside conf/. */
#ifndef KV_CONF_TREE_H
#define KV_CONF_TREE_H

#include "store/base/mem.h"
#include "store/base/status.h"

enum node_kind { NODE_NULL, NODE_TEXT, NODE_LIST, NODE_MAP };

struct node {
	enum node_kind kind;
	unsigned line;
	bool plain;	    /* a scalar without quotes or a tag */
	bool flow;	    /* written in {...} */
	size_t size;	    /* with all that is below it */
	const char *text;   /* "" unless it is a scalar */
	struct node *first; /* the entries of a list, or the keys of a map */
	struct node *next;
	struct node *value; /* of a key */
};

struct tree {
	struct node *root; /* NULL: the file is empty */
	struct arena arena;
	struct tree_name **names;
};

/* Call tree_clear after an error too. The tree then has what could be read, and
 * a key may lack its value. The errors are those of conf_check. */
int tree_read(const char *path, struct tree *out,
	      struct kv_err *err) KV_MUSTCHECK;
void tree_clear(struct tree *t);

/* Finds or adds a name in a hash table, and returns where its node is stored.
 * The name must live as long as the tree. */
enum tree_space { TREE_ANCHORS, TREE_ROUTES };
const struct node **tree_name(struct tree *t, enum tree_space space,
			      const char *name);

#endif /* KV_CONF_TREE_H */
