/* found.h: collects the keys that a walk finds, and hands them to relist.
 *
 * If two files give the same key, neither file is used. Like any file that
 * cannot be read, each then is one unreadable key, at its name without the
 * extension, so that nothing below that key is deleted. */
#ifndef KV_DIR_FOUND_H
#define KV_DIR_FOUND_H

#include "store/dir/expanded.h"
#include "store/relist/extras.h"

struct found_file {
	struct slice top; /* the stored key at or below which its keys are */
	const char *path; /* for messages */
	const struct extension *extension; /* that it loses, or NULL */
	struct store_version version;	   /* unless it is expanded */
	struct expanded_file *expanded;	   /* or NULL */
	const char *why;		   /* it cannot be read; or NULL */
	bool does_not_parse;		   /* that is the reason */
	bool may_have_keys_below;
	bool is_excluded;
	bool is_ignored;	 /* git is the only reason for that */
	bool is_folder;		 /* an ignored one, which was not entered */
	struct found_file *next; /* set by found_add() */
};

/* Fill it with zeros at first. */
struct found {
	struct arena arena;
	struct found_file *files;
	struct found_file *excluded; /* these give no keys */
	struct found_key *keys;
	size_t n, cap;
};

/* Adds a copy of the file, with those of its keys that are at or below the
 * stored key `scope`. False: memory is out. */
bool found_add(struct found *found, struct found_file file,
	       struct slice scope) KV_MUSTCHECK;
/* Adds the keys to the listing, and logs the files that are not read.
 * It fails if such a file is at or above the prefix. */
int found_deliver(struct found *found, const struct store *st,
		  const struct folder *f, struct relist_listing *out,
		  struct kv_err *err) KV_MUSTCHECK;
/* It may be used again. */
void found_free(struct found *found);

void found_log_unread(const struct store *st, const char *path,
		      const char *why);

#endif /* KV_DIR_FOUND_H */
