/* cli_int.h: what cli.c and commands.c share. */
#ifndef KV_CLI_INT_H
#define KV_CLI_INT_H

#include <stdio.h>

#include "agent/cli/cli.h"

/* One bit for each command. An option has the bits of the commands that take
 * it. */
enum {
	SYNC = 1 << 0,
	RUN = 1 << 1,
	DIFF = 1 << 2,
	STATUS = 1 << 3,
	STORE = 1 << 4,
	CHECK = 1 << 5,
	BACKENDS = 1 << 6,
	VERSION = 1 << 7,
	CTL = 1 << 8,
	HEALTH = 1 << 9,
	WAIT = 1 << 10,
	COMPLETION = 1 << 11,
	CUTOVER = 1 << 12,
	INIT = 1 << 13,
	FAILOVER = 1 << 14,
	INSPECT = 1 << 15,
	REFILL = 1 << 16,
	UNDELETE = 1 << 17,
	ALL = (1 << 18) - 1
};

/* The commands that talk to a running agent, `status` aside. */
#define CONTROL (CTL | HEALTH | WAIT | CUTOVER | FAILOVER | REFILL)

/* Prints the options of a command with their help, the common ones first. */
void cli_print_options(FILE *f, const struct cli_command *c);

/* Is `word` an ACTION of `ctl`? */
bool ctl_has_action(const char *word);

/* Is `word` probably a misspelling of `known`? */
bool cli_resembles(const char *word, const char *known);

/* What the help and the completion of shells say of an option. */
struct cli_shown_option {
	const char *name;
	char letter;	 /* 0: none */
	const char *arg; /* name of its value; NULL: no value */
	/* The words that it takes, with a NULL at the end; NULL: any text. */
	const char *const *words;
	const char *help;
};
/* Sets *out to the option number `i` of the command with this bit. False: there
 * are no more. */
bool cli_show_option(unsigned bit, size_t i,
		     struct cli_shown_option *out) KV_MUSTCHECK;

/* The table of commands. */
const struct cli_command *cli_commands(size_t *n);

/* Parses the words behind the command, argv[1]. The caller has set
 * out->command and initialised out->route. Errors as for cli_parse. */
int cli_parse_words(int argc, char **argv, struct cli_args *out,
		    struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_CLI_INT_H */
