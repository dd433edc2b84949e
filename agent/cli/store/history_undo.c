/* history_undo.c: puts restore commands into a list; see history_undo.h. */
#include "agent/cli/store/history_undo.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "agent/context/text/command_text.h"
#include "agent/rules/filter.h"
#include "agent/rules/slips.h"

/* Where the line of a large delete ends in the held text. */
struct undo_place {
	size_t offset;
	uint64_t revision;
	struct slice begin;
	bool is_run; /* of separate deletes, which gets no command */
};

struct out *history_undo_out(struct history_undo *u)
{
	if (u->n_places == 0 && u->max_lines == 0) {
		return u->out;
	}
	if (u->held.f == NULL) {
		u->held = (struct out){.f = open_memstream(&u->text, &u->size),
				       .terminal = u->out->terminal};
	}
	if (u->held.f == NULL) {
		u->out->error = ENOMEM;
		return u->out;
	}
	return &u->held;
}

void history_undo_add(struct history_undo *u, uint64_t revision,
		      struct slice begin)
{
	if (u->held.f != NULL) {
		out_flush(&u->held); /* updates u->size */
	}
	mem_grow((void **)&u->places, &u->cap_places, u->n_places + 1,
		 sizeof *u->places);
	u->places[u->n_places++] =
	    (struct undo_place){.offset = u->size,
				.revision = revision,
				.begin = slice_dup(&u->arena, begin)};
}

void history_undo_add_run(struct history_undo *u, uint64_t revision)
{
	u->lacks_command = true;
	if (u->max_lines > 0) {
		history_undo_add(u, revision, slice_str("/"));
		u->places[u->n_places - 1].is_run = true;
	}
}

/* Deleting a tree often takes two commands: one for its own key, and one for
 * the keys below. Only the user knows whether both were the mistake. */
static void note_own_key(struct history_undo *u, const struct undo_place *p)
{
	struct slice key = p->begin;
	char *plain, *pattern, *word, *below, *below_word, *filters, *command;
	uint64_t revision;

	while (key.n > 0 && key.p[key.n - 1] != '/') {
		key.n--;
	}
	if (key.n < 2) {
		return;
	}
	key.n--;
	revision = history_names_deleted_in(&u->names, key);
	if (revision == 0 || revision == p->revision) {
		return;
	}
	plain = glob_of_bytes(key);
	pattern = pattern_for_source(plain, u->advice->uri);
	kv_free(plain);
	word = command_word(pattern);
	below = glob_only_below(pattern);
	below_word = command_word(below);
	filters = kv_asprintf("--include %s --exclude %s", word, below_word);
	command = history_advice_for_etcd(u->advice, revision - 1, filters);
	out_text(u->out,
		 "  # The tree's own key was deleted in r%" PRIu64
		 ". To restore it too: ",
		 revision);
	out_value(u->out, slice_str(command));
	out_text(u->out, "\n");
	kv_free(pattern);
	kv_free(word);
	kv_free(below);
	kv_free(below_word);
	kv_free(filters);
	kv_free(command);
}

static void print_command(struct history_undo *u, const struct undo_place *p)
{
	const char *why_not = NULL;
	char *filters = history_names_select(&u->names, p->revision, p->begin,
					     u->advice->uri, &why_not);
	char *command;

	if (filters == NULL) {
		out_text(u->out, "  # no command: %s\n", why_not);
		u->lacks_command = true;
		return;
	}
	/* An include would leave out the value at the prefix. */
	command = history_advice_for_etcd(
	    u->advice, p->revision - 1,
	    strcmp(filters, "--include '/**'") == 0 ? "" : filters);
	out_text(u->out, "  ");
	out_value(u->out, slice_str(command));
	out_text(u->out, "\n");
	u->has_command = true;
	note_own_key(u, p);
	kv_free(command);
	kv_free(filters);
}

static size_t first_shown_offset(const struct history_undo *u)
{
	size_t lines = 0;

	for (size_t at = u->size; u->max_lines > 0 && at > 0; at--) {
		if (u->text[at - 1] == '\n' && lines++ == u->max_lines) {
			return at;
		}
	}
	return 0;
}

static void print_text(struct history_undo *u, size_t from, size_t to)
{
	if (from < to) {
		out_bytes(u->out, slice_of(u->text + from, to - from));
	}
}

static void print_held(struct history_undo *u, bool is_complete)
{
	size_t at = first_shown_offset(u);

	u->is_shortened = at > 0;
	for (size_t i = 0; is_complete && i < u->n_places; i++) {
		const struct undo_place *p = &u->places[i];

		if (u->is_shortened && p->offset <= at) {
			if (p->is_run) {
				u->hidden_run = p->revision;
			} else {
				u->hidden_delete = p->revision;
			}
		} else if (!p->is_run) {
			print_text(u, at, p->offset);
			print_command(u, p);
			at = p->offset;
		}
	}
	print_text(u, at, u->size);
}

void history_undo_end(struct history_undo *u, bool is_complete)
{
	if (u->held.f != NULL &&
	    (fclose(u->held.f) != 0 || !out_ok(&u->held))) {
		u->out->error = ENOMEM;
	}
	if (out_ok(u->out)) {
		print_held(u, is_complete);
	}
	free(u->text);
	kv_free(u->places);
	arena_free(&u->arena);
	history_names_free(&u->names);
}
