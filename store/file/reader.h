/* reader.h: reads a file that others edit or replace. The calls block, and run
 * on the store's worker. Links are followed anew each time. */
#ifndef KV_FILE_READER_H
#define KV_FILE_READER_H

#include <stdatomic.h>
#include <sys/stat.h>

#include "store/base/files/input.h"

struct file_reader {
	/* Set by the owner */
	const char *path;
	uint64_t quiet_ms, wait_ms;
	atomic_bool is_closing; /* ends a wait */

	struct stat seen;
	uint64_t seen_ms; /* since when the file has been like `seen` */
	uint64_t
	    waiting_ms; /* since when reads have failed; 0: they have not */
	bool is_read;	/* the last text belongs to `seen` */
	/* The file was so new that another write could get the same times. */
	bool was_new;
};

/* May the file differ from the text that was last returned? */
bool file_reader_has_news(const struct file_reader *r);

/* Reads the file, once it is complete. The caller frees text->p. */
int file_reader_read(struct file_reader *r, struct input *text,
		     struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_FILE_READER_H */
