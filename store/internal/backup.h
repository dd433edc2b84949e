/* backup.h: what makes a file the backup of a server. It is not installed.
 *
 * Beside keys and values, such a file has:
 *
 *   attrs     of each key (see pair.h). They travel with the values, if both
 *             stores are opened with the flags of store_backup_flags()
 *   parents   what ZooKeeper's keys do not show: counters of sequential names,
 *             and znodes that only have children
 *   manifests which keys a route has copied, and until when
 */
#ifndef KV_STORE_BACKUP_H
#define KV_STORE_BACKUP_H

#include "store/store.h"

/* Which attributes are kept. Files contain these numbers. */
enum store_kept {
	STORE_KEPT_NONE = 0,
	STORE_KEPT_FLAGS = 1,  /* of Consul */
	STORE_KEPT_ZNODES = 2, /* null data and parents, but no ACLs */
	STORE_KEPT_ACLS = 3    /* the same with ACLs */
};

static inline bool store_kept_has_parents(enum store_kept kept)
{
	return kept == STORE_KEPT_ZNODES || kept == STORE_KEPT_ACLS;
}

/* Adds the flags for a mirror from one URI to another. With `is_once`, a mirror
 * from a file is a restore. It looks at the file, and has the errors of
 * store_peek(). */
int store_backup_flags(const struct store_registry *r, const char *source,
		       const char *target, bool is_once, unsigned *source_flags,
		       unsigned *target_flags, struct kv_err *err) KV_MUSTCHECK;

/* What these flags have chosen. */
enum store_kept store_kept(const struct store *st);
/* The flags of a file that is to keep these attributes. */
unsigned store_flags_to_keep(enum store_kept kept);
/* Do the server's keys have Flags or ACLs that a restore does not set? */
bool store_leaves_attrs(const struct store *st);
/* Is the store a file that can be a backup? */
bool store_keeps_backups(const struct store *st);
/* Did the file keep a history at its last scan or write? */
bool store_keeps_history(const struct store *st);

/* A znode that has or had children. */
struct store_parent {
	struct slice key;   /* "/" is the prefix */
	struct slice attrs; /* its ACL; empty: open, or not kept */
	uint64_t counter;   /* the number in its next sequential name */
	uint64_t index;	    /* from a server: when its children last changed */
	/* It has null data, and is created if no key restores it. Whether such
	 * a znode is a key changes with its last child. */
	bool is_directory;
	/* It is restored only if kvmirror has created it for a key below it. */
	bool is_optional;
	/* It is no key, and is created even so, for the sake of its counter. */
	bool is_bare;
	/* Restoring its children would not be enough to restore it. */
	bool is_needed;
	bool is_deleted; /* a watch has found it missing */
	bool is_lost;	 /* in a file: see store_backup.doubts_source */
	/* store_peek(): it was deleted after that moment. STORE_READ_PARENTS,
	 * STORE_RAISE_COUNTERS: the store lacks it. */
	bool is_gone;
	/* Its ACL is unknown: STORE_READ_PARENTS may not read it, or a watch
	 * has not. */
	bool hides_acl;
	/* The rest is set by STORE_READ_PARENTS. */
	uint64_t acl_stamp; /* see store_pair */
	bool has_own_acl;   /* no administrator has chosen it */
	bool has_had_children;
	/* With store_backup.with_children: their names, in ascending order. */
	struct slice *children;
	size_t n_children;
	/* Set by ZooKeeper's STORE_RAISE_COUNTERS while it works. */
	uint64_t steps_behind;
	/* Why the server has refused to change it, in the list's arena; or
	 * NULL. */
	const char *refusal;
};

/* In ascending order of their keys. A zero-filled list is empty. */
struct store_parents {
	struct arena arena;
	struct store_parent *items;
	size_t n, cap;
};

/* Appends a copy. False: memory is out. */
bool store_parents_add(struct store_parents *list,
		       struct store_parent parent) KV_MUSTCHECK;
/* NULL: the list does not have the key. */
struct store_parent *store_parents_find(const struct store_parents *list,
					struct slice key);
void store_parents_sort(struct store_parents *list);
void store_parents_free(struct store_parents *list);

/* What a route says about a tree that it writes. */
struct store_manifest {
	struct slice tree; /* its prefix in the file; set by store_peek() */
	struct slice route;
	struct slice settings; /* the store does not interpret them */
	enum store_kept kept;
	/* The tree had all changes of its source up to then; 0: not known. */
	uint64_t followed_ms;
	uint64_t uncopied; /* apart from so many keys */
};

/* What a file says about a store's tree, at the moment that the store shows. */
struct store_peek {
	bool with_parents; /* [in] */
	/* [in] or NULL: is called with each key of the tree, in order. `acl` is
	 * like store_parent.attrs. */
	void (*see_key)(void *ctx, struct slice key, struct slice acl);
	void *ctx;
	bool accepts_attrs; /* it has them, or may get them */
	bool has_attrs;
	bool has_history;
	bool asks_for_now;     /* at=0s */
	uint64_t asked_ms;     /* the time that `at` names, or 0 */
	uint64_t revision_ms;  /* when a view's revision was written, or 0 */
	uint64_t undoes_after; /* the revision of at=MOMENT.., or 0 */
	uint64_t written_ms;   /* its last write; 0: not known */
	/* The last one of each route to the nearest tree that contains the
	 * store's, or to a tree in it. Those of one tree are in the order in
	 * which they began. */
	struct store_manifest *manifests;
	size_t n_manifests, cap_manifests;
	/* The last one for each of the settings that routes have had until
	 * then, the newest first. They have no
	 * times. */
	struct store_manifest *former;
	size_t n_former, cap_former;
	struct store_parents parents;
	struct arena arena;
};

/* Reads the file of an open or named store, and blocks meanwhile. A file that
 * cannot be used has nothing to show: the store's first request will say why.
 * KV_TIMED_OUT, KV_NO_MEMORY. Call store_peek_free() in any case. PRE:
 * store_keeps_backups(). */
int store_peek(const struct store *st, struct store_peek *peek,
	       struct kv_err *err) KV_MUSTCHECK;
void store_peek_free(struct store_peek *peek);

enum store_backup_action {
	/* ZooKeeper: reads the whole tree, and adds the needed parents. */
	STORE_LIST_PARENTS,
	/* ZooKeeper: creates the directories that are missing. */
	STORE_CREATE_PARENTS,
	/* ZooKeeper: gives their ACL to the parents that have the open one. */
	STORE_PROTECT_PARENTS,
	/* ZooKeeper: reads the ACLs of the parents, which need not be sorted.
	 */
	STORE_READ_PARENTS,
	/* ZooKeeper: gives the parents their ACLs, and our login if it needs
	 * that, unless their acl_stamp has changed. It sets the new stamps. */
	STORE_SET_ACLS,
	/* Both: raises the counters to those of the parents, which need not be
	 * sorted. ZooKeeper leaves one behind if it may not raise it, or at
	 * the limit that `raising` sets. A file drops each parent that
	 * `is_deleted`. It adds each one that it lacks and needs, but only
	 * marks it as `is_gone` if its ACL is unknown. */
	STORE_RAISE_COUNTERS,
	/* A file: saves `manifest`, and `parents` unless that is NULL. */
	STORE_SAVE_MANIFEST
};

struct store_backup {
	struct store_req req;
	enum store_backup_action action; /* [in] */
	struct store_parents *parents;	 /* [in] */
	/* [in] LIST, SAVE: does the route copy this key? Any thread may call
	 * it. */
	bool (*carries)(const void *ctx, struct slice key);
	const void *ctx;
	struct store_manifest manifest; /* [in] SAVE */
	/* [in] SAVE: the route has followed ever since its last manifest. */
	bool continues;
	/* [in] SAVE: do nothing, unless the tree has no key, or the route
	 * begins to keep fewer attributes than the file has. */
	bool only_if_first;
	/* [in] SAVE: do nothing, unless the file has manifests. */
	bool only_if_has_manifest;
	/* [in] SAVE: the source may have been wiped, and may be restored from
	 * this file. A parent that it has lost keeps its ACL and counter until
	 * the source has them again, for at most a day after the last such
	 * save. */
	bool doubts_source;
	bool with_children; /* [in] READ */
	bool with_counters; /* [in] READ */
	bool only_adds;	    /* [in] SAVE: parents that are not listed stay */
	/* [in] READ: in place of a missing znode, read the nearest one above
	 * it.
	 */
	bool looks_above;
	/* [in] RAISE: as in store_counters. */
	uint64_t most_steps;
	struct store_raising *raising;
	/* [in] LIST, SAVE, and RAISE in a file: the origin.epoch that the store
	 * must still have. */
	uint64_t epoch;
	void (*cb)(struct store_backup *req);
	void *data; /* the caller's */
	struct kv_err err;
	uint64_t read; /* out: grows while the request makes progress */
	/* out, LIST: changes when the ACL of a key is set, which no watch
	 * reports. 0: all keys have the ACL that they were created with. */
	uint64_t acl_sum;
	/* out: how many parents were changed, and how many were refused.
	 * `refusal` names the first of those. RAISE only counts the former. */
	uint64_t changed, refused;
	struct kv_err refusal;
};

/* PRE: the backend is the one that the action names. */
int store_backup(struct store *st, struct store_backup *req) KV_MUSTCHECK;

#endif /* KV_STORE_BACKUP_H */
