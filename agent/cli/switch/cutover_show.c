/* cutover_show.c: what a cutover has found, as text. */
#include "agent/cli/switch/cutover_show.h"

#include <inttypes.h>

#include "agent/cli/admin_client.h"
#include "agent/cli/switch/result_text.h"

void cutover_print_rights(struct out *o, const json_t *c, const char *lead)
{
	const json_t *may_write = json_object_get(c, "may_write");

	/* Without a reason, the cutover has ended before that test. */
	if (json_is_null(may_write) &&
	    json_text_of(c, "may_write_reason")[0] != '\0') {
		out_text(o,
			 "%scould not check whether route %s will have "
			 "write access: %s\n",
			 lead, json_text_of(c, "to"),
			 json_text_of(c, "may_write_reason"));
	}
}

void cutover_print_looked(struct out *o, const json_t *c)
{
	const json_t *f;
	size_t i;

	cutover_print_rights(o, c, "look: ");
	json_array_foreach(json_object_get(c, "findings"), i, f)
	{
		out_text(o, "look: %s: %s\n", json_text_of(f, "level"),
			 json_text_of(f, "text"));
	}
	result_print_old_only(o, c, "look: warning: ");
}

void cutover_print_behind(struct out *o, const json_t *c)
{
	const json_t *behind = json_object_get(c, "counters_behind");
	uint64_t n = json_number_of(behind, "count");

	if (n > 0) {
		out_text(
		    o, "%" PRIu64 " %s of sequential names could not be raised",
		    n, n == 1 ? "counter" : "counters");
		result_print_keys(o, behind);
		out_text(o, ": new sequential names there may already exist\n");
	}
}

void cutover_print_different(struct out *o, const json_t *c)
{
	const json_t *entry;
	struct arena arena;
	size_t i;

	arena_init(&arena);
	json_array_foreach(
	    json_object_get(json_object_get(c, "different"), "keys"), i, entry)
	{
		out_text(o, "%s ", json_text_of(entry, "kind"));
		out_key(o, json_get_key(entry, "key", &arena));
		out_text(o, "\n");
	}
	arena_free(&arena);
}
