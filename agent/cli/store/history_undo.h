/* history_undo.h: puts the restore commands into the list of etcd's history.
 *
 * The command for a delete depends on all later changes (history_names.h). So
 * the text after the first such delete is held back until the list ends. */
#ifndef KV_HISTORY_UNDO_H
#define KV_HISTORY_UNDO_H

#include "agent/cli/copy/history_advice.h"
#include "agent/cli/out.h"
#include "agent/cli/store/history_names.h"

struct history_undo {
	struct out *out;
	const struct history_advice *advice;
	struct history_names names;
	size_t max_lines; /* only the last ones are printed; 0: all */
	/* Results */
	bool has_command;   /* for some delete */
	bool lacks_command; /* likewise */
	bool is_shortened;
	uint64_t hidden_delete; /* the last large one that was cut off, or 0 */
	uint64_t hidden_run;	/* likewise, of separate deletes */
	/* Private */
	struct out held;
	char *text;
	size_t size;
	struct undo_place *places;
	size_t n_places, cap_places;
	struct arena arena;
};

/* Where the next line of the list goes. */
struct out *history_undo_out(struct history_undo *u);
/* The last line was a large delete within this revision. */
void history_undo_add(struct history_undo *u, uint64_t revision,
		      struct slice begin);
/* The last line was a run of separate deletes that began in this revision. */
void history_undo_add_run(struct history_undo *u, uint64_t revision);
/* Prints what was held back, and frees it. An incomplete list gets no commands.
 */
void history_undo_end(struct history_undo *u, bool is_complete);

#endif /* KV_HISTORY_UNDO_H */
