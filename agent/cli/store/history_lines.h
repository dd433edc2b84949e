/* history_lines.h: the text of `store history` for a whole tree.
 *
 * A *run* of many deletes, or of many puts, is one line. Other changes may
 * arrive in the middle of a run, so lines wait in a queue until the runs before
 * them have ended:
 *
 *   page --> history_lines_add --> queue of lines --> output
 *
 * Only a revision of etcd shows which deletes belong together. Any other run of
 * deletes just shortens the list, and has no moment or restore command.
 *
 * The key at the URI's prefix, STORE_PREFIX_KEY, matches no pattern. It
 * therefore joins no run, and each of its changes has a line.
 */
#ifndef KV_HISTORY_LINES_H
#define KV_HISTORY_LINES_H

#include "agent/cli/store/history_undo.h"
#include "store/base/hash.h"
#include "store/history.h"

/* So many changes make a run, or a write, large. */
#define HISTORY_LARGE 10
#define HISTORY_RUNS 16

/* A run that has not ended yet. Until it is large, each change has a line. */
struct history_run {
	struct history_line
	    *lines[HISTORY_LARGE]; /* lines[0] is NULL if there is no run */
	uint64_t write;		   /* these three: of its last change */
	uint64_t time_ms;
	struct kv_hash top;
	uint64_t began; /* the revision of its first change */
	bool has_large_write;
	/* Of deletes without times: its first writes, which are not joined. */
	size_t n_apart;
	uint8_t *key; /* of its last change */
	size_t key_n, key_cap;
};

struct history_lines {
	struct history_undo undo; /* has the output */
	struct list queue;
	size_t queued;
	/* The first is for puts. With times, the second is for deletes.
	 * Without, each top segment has its own runs of deletes. */
	struct history_run runs[HISTORY_RUNS];
	/* The last change of STORE_PREFIX_KEY, or all zeros. */
	struct store_event top_change;
};

void history_lines_init(struct history_lines *h, struct out *out,
			const struct history_advice *advice);
void history_lines_add(struct history_lines *h,
		       const struct store_history *page);
/* Prints the lines that still wait. */
void history_lines_end(struct history_lines *h, bool is_complete);

/* "put" or "delete" */
const char *history_action(const struct store_event *e);

#endif /* KV_HISTORY_LINES_H */
