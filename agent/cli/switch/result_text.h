/* result_text.h: the parts that the texts of all switches share. `c` is a
 * result, as the HTTP API reports it. A printed line begins with `lead`. */
#ifndef KV_CLI_RESULT_TEXT_H
#define KV_CLI_RESULT_TEXT_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

bool result_has(const json_t *c, const char *member, const char *text);
uint64_t result_count(const json_t *c, const char *list);
/* Short names of the store that is primary afterwards, and of the other. */
const char *result_new_store(const json_t *c);
const char *result_old_store(const json_t *c);
/* The finding of this kind, or NULL. */
const json_t *result_finding(const json_t *c, const char *kind);

/* Prints a text of the agent, with a capital letter. */
void result_print_sentence(struct out *o, const char *lead, const char *text);
/* Prints ", such as /a, /b" for a list of keys. */
void result_print_keys(struct out *o, const json_t *list);
/* Prints "WHAT: 2 keys, such as /a, /b" unless the list is empty. */
void result_print_list(struct out *o, const json_t *c, const char *list,
		       const char *what, ...) KV_PRINTF(4, 5);
/* After --back: names the keys that only the store that takes over has. */
void result_print_old_only(struct out *o, const json_t *c, const char *lead);
/* Advises `cut: yes` if a switch has left no mark. */
void result_print_unmarked(struct out *o, const struct cli_args *args,
			   const json_t *c);
/* Which clients have to be restarted, and all other findings. */
void result_print_restart(struct out *o, const struct cli_args *args,
			  const json_t *c, const char *lead);
void result_print_findings(struct out *o, const struct cli_args *args,
			   const json_t *c);

/* Prints an error and returns true if the route that the switch should have
 * started cannot be opened. The switch stands, but the command has failed. */
bool result_report_open_error(struct out *o, const json_t *c);

#endif /* KV_CLI_RESULT_TEXT_H */
