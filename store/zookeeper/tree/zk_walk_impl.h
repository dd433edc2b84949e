/* zk_walk_impl.h: what the files of a walk share.
 *
 *   zk_walk.c       the list of entries: made from listings, returned at the
 *                   front
 *   zk_walk_read.c  the requests: which entries are read next
 *   zk_walk_take.c  what the answers make of the entries
 */
#ifndef KV_ZK_WALK_IMPL_H
#define KV_ZK_WALK_IMPL_H

#include "store/zookeeper/tree/zk_ahead.h"
#include "store/zookeeper/tree/zk_walk.h"

/* The kinds of entries in the list of a walk. */
enum kind {
	NODE,	 /* a znode that is to be read, or was */
	TO_LIST, /* a directory whose children are to be listed */
	LISTED	 /* a directory that was listed: the names that have no entries
		    of their own yet */
};

struct path_entry {
	struct list link; /* in zk_walk.entries, or in `waiting` of a LISTED */
	/* A znode has a NODE and a TO_LIST. They point to each other until the
	 * NODE was read and tells whether there are children. (The TO_LIST may
	 * have become a LISTED by then.) */
	struct path_entry *partner;
	enum kind kind;
	bool requested;
	bool known;	 /* NODE: it was read */
	bool unreadable; /* NODE: it may not be read; only its Stat is asked
			    for */
	bool bare;	 /* NODE: its Stat is asked for in place of its data */
	bool empty;	 /* ... and has shown no bytes: are they null? */
	bool guessed;	 /* TO_LIST: requested together with its NODE */
	bool closed;	 /* ... and the NODE may not be read: ignore the list */
	/* LISTED: its folder. NODE: the folder that it is in. */
	struct zk_folder *folder;
	int64_t zxid; /* the entry shows the state at this zxid or later */
	size_t bytes; /* NODE: of its data. TO_LIST: expected. LISTED: of its
			 names. */
	/* NODE; data.data and acl are copies that the entry owns */
	int error;
	struct zk_data data;
	struct slice acl;
	uint64_t acl_stamp; /* that `acl` belongs to; 0: it was not read */
	/* TO_LIST */
	size_t children; /* how many there may be */
	/* LISTED */
	struct list waiting; /* TO_LISTs whose position comes later in the
				listing; the innermost first */
	uint8_t *blob;
	struct slice *names; /* in blob, sorted */
	size_t n_names;
	size_t pos; /* the next name that gets entries */

	size_t path_n;
	uint8_t path[];
};

/* Entries that are read together. */
struct zk_walk_batch {
	struct zk_read read;
	struct list link;
	struct zk_walk *w;
	uint64_t sent_ms;
	size_t bytes;		     /* expected */
	size_t acls;		     /* so many items at its start read ACLs */
	struct path_entry **entries; /* allocated behind the struct */
};

struct zk_walk {
	struct zk_walk_params p;
	struct list entries;
	/* The entries up to this one need no more requests, and n_finished of
	 * them are NODEs. &entries: there are none. */
	struct list *finished;
	size_t n_finished;
	struct list batches;
	size_t n_batches;
	size_t in_flight;  /* items of batches that are not answered */
	size_t nodes;	   /* number of NODEs */
	size_t bytes;	   /* data in NODEs */
	size_t bytes_due;  /* expected from the batches under way */
	size_t listing;	   /* bytes of LISTEDs */
	size_t lists;	   /* bytes expected of TO_LISTs under way */
	size_t guesses;	   /* TO_LISTs under way whose size is unknown */
	size_t value_size; /* average of the latest znodes */
	size_t n_sizes;	   /* ... about so many */
	struct zk_ahead ahead;
	bool again;    /* there may be more to request than the last pass found
			*/
	size_t popped; /* NODEs that were returned since that pass */
	int64_t low;   /* for zk_walk_low */
	struct sched_task task;
	bool moved_due; /* the task must call moved() */
	struct kv_err err;
	struct zk_walk_node front; /* what zk_walk_front returns */
	uint8_t *after;
	size_t after_n;
};

static inline struct slice zk_entry_path(const struct path_entry *e)
{
	return slice_of(e->path, e->path_n);
}

/* Is it a LISTED all of whose names have got their entries? */
static inline bool zk_entry_is_used_up(const struct path_entry *e)
{
	return e->kind == LISTED && e->pos == e->n_names;
}

/* ---- zk_walk.c ---- */

/* Fails the walk for want of memory; returns KV_NO_MEMORY. */
int zk_walk_no_memory(struct zk_walk *w);
void zk_entry_free(struct zk_walk *w, struct path_entry *e);
/* Makes entries for the next names of a LISTED, up to n NODEs. False: no
 * memory, and the walk has failed. */
bool zk_walk_unroll(struct zk_walk *w, struct path_entry *listed,
		    size_t n) KV_MUSTCHECK;
/* The first entry that is not used up. NULL: the walk is at its end. */
const struct path_entry *zk_walk_first(const struct zk_walk *w);

/* ---- zk_walk_take.c ---- */

/* Take an answer for a NODE (first its ACL, if that is read) or for a TO_LIST.
 * An error also fails the walk. */
int zk_walk_take_acl(struct zk_walk *w, struct path_entry *e,
		     const struct zk_reply *res);
int zk_walk_take_node(struct zk_walk *w, struct path_entry *e,
		      const struct zk_reply *res);
int zk_walk_take_list(struct zk_walk *w, struct path_entry *e,
		      const struct zk_reply *res);

/* ---- zk_walk_read.c ---- */

/* The function of zk_walk.task: sends requests, and calls moved(). */
void zk_walk_turn(struct sched_task *task);

#endif /* KV_ZK_WALK_IMPL_H */
