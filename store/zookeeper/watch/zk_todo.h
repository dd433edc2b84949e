/* zk_todo.h: a queue of znodes that must be read because events came for them.
 *
 *   event --> queue (found by path) --zk_todos_send--> sent, in order --> done
 *
 * Each todo remembers an index before its first event. All changes up to the
 * index of the oldest todo have therefore been read.
 *
 * An event for a znode that is being read creates another todo for the same
 * path, which may be sent before the first one is answered. So there may be
 * several todos for one path: one in the queue, the others sent.
 */
#ifndef KV_ZK_TODO_H
#define KV_ZK_TODO_H

#include "store/zookeeper/client/zk_fetch.h"

struct zk_todo {
	struct zk_fetch fetch; /* fetch.path points to `path` */
	struct list link;
	struct zk_todo *chain; /* in the hash bucket */
	uint32_t hash;
	uint64_t order; /* in which the todos were created */
	bool is_sent;
	uint64_t before; /* the first event is later than this index */
	void *owner;
	/* for zk_general.c */
	struct zk_fetch list_fetch;
	struct zk_todo
	    *waiter;	/* the todo of the directory whose list contained
			   this znode. It is done after this one. */
	size_t pending; /* answers and other todos that this one waits for */
	bool needs_watches; /* set both watches, whatever the events were */
	bool listed;	    /* the children were listed, with a watch */
	bool reads_data;
	/* The events: of the znode, and of its children */
	bool created;
	bool changed;
	bool deleted;
	bool children_changed; /* some were created or deleted */
	int32_t children_sum;  /* created minus deleted */
	int32_t children_low;  /* the lowest value of that sum so far, <= 0 */
	bool wants_counter;    /* see zk_watch_wants_counter() */
	/* What the previous todo of this path has reported. It may have seen
	 * the result of this todo's events already. */
	uint64_t reported; /* the index of the key; 0: none */
	bool reported_gone;
	uint8_t path[];
};

struct zk_todos {
	struct zk_todo **buckets;
	size_t n_buckets; /* a power of two; 0: none yet */
	struct list queue;
	struct list sent;
	uint64_t order;
	size_t n; /* in the queue */
	size_t n_sent;
	size_t bytes;
};

void zk_todos_init(struct zk_todos *d);
void zk_todos_free(struct zk_todos *d);
/* Returns the queued todo of the path. When there is none, creates one with the
 * given `before`. NULL: no memory. */
struct zk_todo *zk_todos_get(struct zk_todos *d, struct slice path,
			     uint64_t before) KV_MUSTCHECK;
/* Returns the queued todo of the path, or NULL. */
struct zk_todo *zk_todos_find(const struct zk_todos *d, struct slice path);
/* Returns the next younger todo with the same path, queued or sent, or NULL. */
struct zk_todo *zk_todos_next(const struct zk_todos *d,
			      const struct zk_todo *todo);
/* The sum of children_sum over all younger todos with the same path. When
 * `todo` is answered, the znode's number of children may include these events.
 */
int32_t zk_todos_children_after(const struct zk_todos *d,
				const struct zk_todo *todo);
/* Moves the first todo of the queue to `sent` and returns it, or NULL. */
struct zk_todo *zk_todos_send(struct zk_todos *d);
/* Frees a todo that was sent and is finished. */
void zk_todos_done(struct zk_todos *d, struct zk_todo *todo);
/* The index up to which no todo is left; `none` when there is no todo. */
uint64_t zk_todos_limit(const struct zk_todos *d, uint64_t none);

#endif /* KV_ZK_TODO_H */
