/* cmd_completion.c: `kvmirror completion`: what bash, zsh and fish need to
 * complete a command line. Commands and options come from their tables; the
 * words of `ctl`, `store` and some options are listed here.
 */
#include <string.h>

#include "agent/cli/cli_int.h"
#include "agent/cli/out.h"
#include "store/base/text/shown.h"

/* The first words of commands that have a second level. */
static const struct {
	const char *command;
	const char *words;
} orders[] = {
    {"ctl", "pause resume reconcile verify release limit cancel reload "
	    "log-level backup"},
    {"store", "get put delete exists list tree watch history lock"},
    {"completion", "bash zsh fish"},
};

/* The words that an option of the program's own takes. */
static const struct {
	const char *option;
	const char *words;
} choices[] = {
    {"format", "consul"},
    {"list", "conflicts quarantine foreign held differences replaced"},
    {"log-level", "debug info warn error"},
    {"log-format", "text json"},
};

static const char *orders_of(const char *command)
{
	for (size_t i = 0; i < KV_COUNT(orders); i++) {
		if (strcmp(orders[i].command, command) == 0) {
			return orders[i].words;
		}
	}
	return "";
}

static void print_words(struct out *o, const struct cli_shown_option *option)
{
	for (size_t i = 0; i < KV_COUNT(choices); i++) {
		if (strcmp(choices[i].option, option->name) == 0) {
			out_text(o, "%s", choices[i].words);
		}
	}
	for (size_t i = 0; option->words != NULL && option->words[i] != NULL;
	     i++) {
		out_text(o, "%s%s", i == 0 ? "" : " ", option->words[i]);
	}
}

static bool takes_words(const struct cli_shown_option *option)
{
	for (size_t i = 0; i < KV_COUNT(choices); i++) {
		if (strcmp(choices[i].option, option->name) == 0) {
			return true;
		}
	}
	return option->words != NULL;
}

static bool takes_file(const struct cli_shown_option *option)
{
	return option->arg != NULL && strcmp(option->arg, "FILE") == 0;
}

/* ---- bash, which zsh can read, too --------------------------------------- */

/* A function for each question: the options of a command, its first words, the
 * words of an option. */
static void print_tables(struct out *o)
{
	struct cli_shown_option option;
	size_t n;
	const struct cli_command *c = cli_commands(&n);

	out_text(o, "_kvmirror_options() {\n\tcase $1 in\n");
	for (size_t i = 0; i < n; i++) {
		out_text(o, "\t%s) echo \"", c[i].name);
		for (size_t k = 0; cli_show_option(c[i].bit, k, &option); k++) {
			out_text(o, "%s--%s", k == 0 ? "" : " ", option.name);
		}
		out_text(o, "\" ;;\n");
	}
	out_text(o, "\tesac\n}\n_kvmirror_words() {\n\tcase $1 in\n");
	for (size_t k = 0; cli_show_option(ALL, k, &option); k++) {
		if (takes_words(&option)) {
			out_text(o, "\t--%s) echo \"", option.name);
			print_words(o, &option);
			out_text(o, "\" ;;\n");
		}
	}
	for (size_t i = 0; i < n; i++) {
		if (orders_of(c[i].name)[0] != '\0') {
			out_text(o, "\t%s) echo \"%s\" ;;\n", c[i].name,
				 orders_of(c[i].name));
		}
	}
	out_text(o, "\t'') echo \"");
	for (size_t i = 0; i < n; i++) {
		out_text(o, "%s%s", i == 0 ? "" : " ", c[i].name);
	}
	out_text(o, "\" ;;\n\tesac\n}\n");
}

/* Names of routes come from the file behind -c. */
static const char bash_function[] =
    "_kvmirror() {\n"
    "\tlocal word=${COMP_WORDS[COMP_CWORD]} last=${COMP_WORDS[COMP_CWORD-1]}\n"
    "\tlocal command=${COMP_WORDS[1]} conf= i words=\n"
    "\tCOMPREPLY=()\n"
    "\tif [ \"$COMP_CWORD\" = 1 ]; then\n"
    "\t\twords=$(_kvmirror_words '')\n"
    "\telif [[ $word = -* ]]; then\n"
    "\t\twords=$(_kvmirror_options \"$command\")\n"
    "\telif [[ $last = --* ]]; then\n"
    "\t\twords=$(_kvmirror_words \"$last\")\n"
    "\telif [ \"$COMP_CWORD\" = 2 ]; then\n"
    "\t\twords=$(_kvmirror_words \"$command\")\n"
    "\tfi\n"
    "\tcase $command in sync | status | diff | ctl | wait | cutover | failover "
    "| "
    "refill)\n"
    "\t\tfor ((i = 2; i < COMP_CWORD; i++)); do\n"
    "\t\t\tcase ${COMP_WORDS[i]} in -c | --config) "
    "conf=${COMP_WORDS[i+1]} ;; esac\n"
    "\t\tdone\n"
    "\t\t[ -z \"$conf\" ] || [[ $last = -c || $last = --config || $word = -* "
    "]] "
    "||\n"
    "\t\t\twords=\"$words $(sed -n "
    "'s/^[ {-]*name: *[\"'\\'']*\\([A-Za-z0-9_.:@+-]*\\).*/\\1/p' "
    "\"$conf\" 2>/dev/null)\"\n"
    "\t\t;;\n"
    "\tesac\n"
    "\tmapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$word\")\n"
    "}\n";

static void print_bash(struct out *o)
{
	out_text(o, "# kvmirror completion for bash\n");
	print_tables(o);
	out_text(o, "%s", bash_function);
	out_text(o, "complete -o default -F _kvmirror kvmirror\n");
}

static void print_zsh(struct out *o)
{
	out_text(o, "#compdef kvmirror\n"
		    "autoload -U +X bashcompinit && bashcompinit\n");
	print_tables(o);
	out_text(o, "_kvmirror_zsh() {\n"
		    "\tlocal command=${words[2]} last=${words[CURRENT-1]}\n"
		    "\tif ((CURRENT == 2)); then\n"
		    "\t\tcompadd -- ${=$(_kvmirror_words '')}\n"
		    "\telif [[ ${words[CURRENT]} = -* ]]; then\n"
		    "\t\tcompadd -- ${=$(_kvmirror_options $command)}\n"
		    "\telif [[ $last = --* && -n $(_kvmirror_words $last) ]]; "
		    "then\n"
		    "\t\tcompadd -- ${=$(_kvmirror_words $last)}\n"
		    "\telif ((CURRENT == 3)) && [[ -n $(_kvmirror_words "
		    "$command) ]]; then\n"
		    "\t\tcompadd -- ${=$(_kvmirror_words $command)}\n"
		    "\telse\n"
		    "\t\t_files\n"
		    "\tfi\n"
		    "}\n"
		    "compdef _kvmirror_zsh kvmirror\n");
}

/* ---- fish ---------------------------------------------------------------- */

/* A text in single quotes, as fish wants it. */
static void print_quoted(struct out *o, const char *text)
{
	out_text(o, "'");
	for (; *text != '\0'; text++) {
		out_text(o, *text == '\'' || *text == '\\' ? "\\%c" : "%c",
			 *text);
	}
	out_text(o, "'");
}

static void print_fish_option(struct out *o, const struct cli_command *c,
			      const struct cli_shown_option *option)
{
	out_text(o,
		 "complete -c kvmirror -n '__fish_seen_subcommand_from %s' "
		 "-l %s",
		 c->name, option->name);
	if (option->letter != 0) {
		out_text(o, " -s %c", option->letter);
	}
	if (takes_words(option)) {
		out_text(o, " -x -a '");
		print_words(o, option);
		out_text(o, "'");
	} else if (takes_file(option)) {
		out_text(o, " -r -F");
	} else if (option->arg != NULL) {
		out_text(o, " -x");
	}
	out_text(o, " -d ");
	print_quoted(o, option->help);
	out_text(o, "\n");
}

static void print_fish(struct out *o)
{
	struct cli_shown_option option;
	size_t n;
	const struct cli_command *c = cli_commands(&n);

	out_text(o, "# kvmirror completion for fish\n");
	for (size_t i = 0; i < n; i++) {
		out_text(
		    o,
		    "complete -c kvmirror -n __fish_use_subcommand -a %s -d ",
		    c[i].name);
		print_quoted(o, c[i].summary);
		out_text(o, "\n");
		if (orders_of(c[i].name)[0] != '\0') {
			out_text(o,
				 "complete -c kvmirror -n "
				 "'__fish_seen_subcommand_from %s' -a '%s'\n",
				 c[i].name, orders_of(c[i].name));
		}
		for (size_t k = 0; cli_show_option(c[i].bit, k, &option); k++) {
			print_fish_option(o, &c[i], &option);
		}
	}
}

int cmd_completion(const struct cli *cli, struct cli_args *args)
{
	const char *shell = args->args[0];
	char word[SHOWN_MAX];
	struct out o;

	(void)cli;
	out_init(&o);
	if (strcmp(shell, "bash") == 0) {
		print_bash(&o);
	} else if (strcmp(shell, "zsh") == 0) {
		print_zsh(&o);
	} else if (strcmp(shell, "fish") == 0) {
		print_fish(&o);
	} else {
		return cli_complain(CLI_USAGE,
				    "completion: %s, expected bash, zsh or "
				    "fish",
				    shown_word(shell, word));
	}
	return out_finish(&o, CLI_OK);
}
