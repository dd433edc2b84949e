/* expanded.h: keeps the files that the option `expand` has parsed, so that each
 * is parsed once for all its keys. For the worker. */
#ifndef KV_DIR_EXPANDED_H
#define KV_DIR_EXPANDED_H

#include "store/base/hash.h"
#include "store/base/slice_map.h"
#include "store/dir/read.h"

struct expanded_file {
	struct document document;
	char *why;	 /* it does not parse; or NULL */
	bool has_warned; /* a listing has logged the document's warnings */
	bool clashes; /* a listing found that another file gives one of its keys
		       */
		      /* private */
	const char
	    *refusal; /* why it could not be read in its latest pass; or NULL */
	struct kv_hash hash; /* of its text */
	uint64_t stamp;	     /* 0: it proves nothing */
	uint64_t pass;	     /* in which it was last used */
};

/* Fill it with zeros at first. */
struct expanded {
	/* By the stored key that the file would have without any options. */
	struct slice_map files;
	uint64_t pass;
};

/* Begins a walk or a series of reads. Within it, each file has one content. */
void expanded_begin(struct expanded *x);
/* Returns the content of the ENTRY_FILE `e`, whose keys are below the stored
 * key `top`. NULL: e->kind says why not. */
struct expanded_file *expanded_read(struct expanded *x, const struct folder *f,
				    int at, struct dir_entry *e,
				    struct slice top,
				    const struct extension *extension);
/* Is a file known whose keys are below the stored key `top`? */
bool expanded_has(const struct expanded *x, const struct shape *shape,
		  struct slice top);
/* After a whole listing: forgets the files that it has not used. */
void expanded_sweep(struct expanded *x);
void expanded_free(struct expanded *x);

#endif /* KV_DIR_EXPANDED_H */
