/* cli.c: parses the options. One table describes them all, and getopt's tables,
 * the checks and the help follow from it. The settings of a route are options
 * of `sync` and `diff`; conf/settings.c has their rows. */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>

#include "agent/cli/cli_int.h"
#include "conf/settings.h"
#include "store/base/text/decimal.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"

#define TIMEOUT_MS 30000
#define HEALTH_TIMEOUT_MS 5000
#define WAIT_TIMEOUT_MS 600000
#define QUIET_MS 5000
#define CUTOVER_TIMEOUT_MS 60000
#define TIME_MAX_MS 31536000000 /* a year */

enum option_kind {
	KIND_FLAG,     /* bool */
	KIND_TEXT,     /* const char * */
	KIND_COUNT,    /* uint64_t */
	KIND_TIME,     /* uint64_t, in milliseconds */
	KIND_ARGUMENT, /* one more of the words that are no options */
	KIND_ROUTE     /* conf_route_set: see conf/settings.h */
};

struct cli_option {
	const char *name;
	char letter;	 /* 0: none */
	const char *arg; /* name of its value in the help; NULL: no value */
	unsigned commands;
	enum option_kind kind;
	size_t offset;	  /* in struct cli_args */
	const char *help; /* NULL: not in the help, as the command refuses it */
};

#define AT(member) offsetof(struct cli_args, member)

/* clang-format off */
static const struct cli_option own_options[] = {
	{"config", 'c', "FILE", SYNC | RUN | DIFF | STATUS | CHECK | CONTROL | UNDELETE, KIND_TEXT, AT(conf),
	 "the configuration file (YAML)"},
	{"state", 0, "FILE", SYNC | RUN | DIFF | STATUS | CONTROL | UNDELETE, KIND_TEXT, AT(state),
	 "the state file (default: the one named in the configuration, or "
	 "one in ~/.local/state/kvmirror)"},
	{"route", 0, "ROUTE", SYNC | DIFF | STATUS | CTL | WAIT | CUTOVER | FAILOVER | REFILL |
	 UNDELETE, KIND_ARGUMENT, 0,
	 "the same as the argument ROUTE, for a name that begins with '-'"},
	{"follow", 'f', NULL, SYNC, KIND_FLAG, AT(follow),
	 "keep running and copy each change, until Ctrl-C or SIGTERM"},
	{"stateless", 0, NULL, SYNC, KIND_FLAG, AT(is_stateless),
	 "use no state file: compare all keys, as in a first copy"},
	{"not-old-store", 0, NULL, SYNC | DIFF, KIND_FLAG, AT(is_not_old_store),
	 "write although the target has taken over from a store that resembles "
	 "the source"},
	{"watch", 0, NULL, RUN, KIND_FLAG, AT(watch),
	 "reload the configuration file when it changes"},
	{"continue-sync", 0, NULL, RUN, KIND_FLAG, AT(continue_sync),
	 "continue from an earlier `sync` between the same stores, and delete "
	 "its copies of keys that the source no longer has; needed only once"},
	{"dry-run", 'n', NULL, SYNC | UNDELETE, KIND_FLAG, AT(dry_run),
	 "print what would be done, without writing anything"},
	{"dry-run", 'n', NULL, CUTOVER | FAILOVER | REFILL, KIND_FLAG, AT(dry_run),
	 "check for problems and show what would change, without changing anything"},
	{"back", 0, NULL, CUTOVER, KIND_FLAG, AT(back),
	 "switch back to the original store"},
	{"finish", 0, NULL, CUTOVER, KIND_FLAG, AT(finish),
	 "stop copying changes to the original store; --back is then "
	 "impossible"},
	{"forget", 0, NULL, CUTOVER | FAILOVER, KIND_FLAG, AT(forget),
	 "remove the primary marks after a rehearsal; the route overwrites "
	 "its target again"},
	{"all", 0, NULL, FAILOVER, KIND_FLAG, AT(all),
	 "take all routes that need no --force, except backups"},
	{"back", 0, NULL, FAILOVER, KIND_FLAG, AT(back),
	 "the target is primary and dead: make the source primary again"},
	{"force", 0, NULL, FAILOVER, KIND_FLAG, AT(force),
	 "fail over although the old store answers, the new one lacks keys or "
	 "the cutover is finished; rejoin although the primary lacks keys"},
	{"rejoin", 0, NULL, FAILOVER, KIND_FLAG, AT(rejoin),
	 "make the old store a mirror of the new primary, after saving the "
	 "values that only it has"},
	{"save", 0, "FILE", FAILOVER, KIND_TEXT, AT(save),
	 "the SQLite file in which --rejoin saves those values (default: a "
	 "file beside the state file)"},
	{"verbose", 'v', NULL, CUTOVER | FAILOVER, KIND_FLAG, AT(verbose),
	 "explain each finding in full"},
	{"freeze", 0, "COMMAND", CUTOVER, KIND_TEXT, AT(freeze),
	 "a shell command that stops the writers (default: you stop them "
	 "yourself)"},
	{"quiet", 0, "TIME", CUTOVER, KIND_TIME, AT(quiet_ms),
	 "how long the source must go without writes (default 5s)"},
	{"accept-differences", 0, NULL, CUTOVER, KIND_FLAG, AT(accept),
	 "continue even if some keys are quarantined or keep the target's "
	 "value; with --finish, even if the old store has changed or does not "
	 "answer, or the primary lacks keys"},
	{"without-mark", 0, NULL, CUTOVER, KIND_FLAG, AT(without_mark),
	 "switch even if kvmirror may not write the primary mark; only the "
	 "state file then protects the new primary"},
	{"delete", 0, "all", REFILL, KIND_TEXT, AT(deletes),
	 "also delete the keys that only the source has, after saving them"},
	{"since", 0, "TIME", UNDELETE, KIND_TEXT, AT(since),
	 "take the keys that were deleted since then, such as 1h or "
	 "2027-01-05T14:02:11Z"},
	{"overwrite", 0, NULL, UNDELETE, KIND_FLAG, AT(overwrites),
	 "also replace keys that exist with another value, after saving them"},
	{"save", 0, "FILE", UNDELETE, KIND_TEXT, AT(save),
	 "write the values to this new SQLite file instead of the store"},
	{"depth", 'd', "N", INSPECT, KIND_COUNT, AT(depth),
	 "show subtrees down to N levels (default 2), and more of them"},
	{"owned", 0, NULL, DIFF, KIND_FLAG, AT(owned),
	 "ignore keys that other clients wrote at the target, and keys that "
	 "could not be copied; requires the state file"},
	{"repair", 0, NULL, DIFF, KIND_FLAG, AT(repair),
	 "write the differences to the target, following the route's "
	 "settings"},
	{"verbose", 'v', NULL, STATUS, KIND_FLAG, AT(verbose),
	 "show every route, with its totals, its saved values and its state "
	 "file"},
	{"list", 0, "WHAT", STATUS, KIND_TEXT, AT(list),
	 "list keys, one per line: conflicts, quarantine (could not be "
	 "copied), foreign (written by other clients), held (deletes "
	 "awaiting approval), differences (found by verify) or replaced "
	 "(values saved before they were overwritten or deleted)"},
	{"key", 0, "KEY", STATUS, KIND_TEXT, AT(key),
	 "explain the state of one key, such as /a/b, and show the latest "
	 "deletes below it"},
	{"hold", 0, "ID", CTL, KIND_TEXT, AT(hold),
	 "release: the ID of the hold, as shown by `kvmirror status`"},
	{"max-writes", 0, "N", CTL, KIND_TEXT, AT(max_writes),
	 "limit: write at most N keys per second; 0 means no limit"},
	{"max-bytes", 0, "N", CTL, KIND_TEXT, AT(max_bytes),
	 "limit: transfer at most N bytes per second, such as 500k or 2M; 0 "
	 "means no limit"},
	{"for", 0, "TIME", CTL, KIND_TIME, AT(for_ms),
	 "pause: resume after this time, such as 30m or 1h (default: stay "
	 "paused)"},
	{"wait", 0, NULL, CTL, KIND_FLAG, AT(wait),
	 "verify: wait for the result and print it; fail after --timeout "
	 "without progress"},
	{"lag", 0, "TIME", WAIT, KIND_TIME, AT(lag_ms),
	 "only wait until the target is at most this far behind"},
	{"ready", 0, NULL, HEALTH, KIND_FLAG, AT(ready),
	 "also check that the configuration is loaded and the state file is "
	 "open"},
	{"admin", 0, "URL", STATUS | CONTROL, KIND_TEXT, AT(admin),
	 "the agent's address: unix:PATH, http://HOST:PORT or "
	 "https://HOST:PORT (default: the agent that uses the state file)"},
	{"url", 0, "URL", HEALTH, KIND_TEXT, AT(admin), "the same as --admin"},
	{"token-file", 0, "FILE", STATUS | CONTROL, KIND_TEXT, AT(token_file),
	 "a file that contains the token for --admin"},
	{"admin-socket", 0, "PATH", SYNC | RUN, KIND_TEXT, AT(admin_socket),
	 "the Unix socket on which the agent accepts commands, or none "
	 "(default: a path that `kvmirror ctl` finds automatically)"},
	{"admin-listen", 0, "ADDRESS:PORT", RUN, KIND_TEXT, AT(admin_listen),
	 "serve the status page and the API at this address, such as "
	 "127.0.0.1:24081"},
	{"admin-token-file", 0, "FILE", RUN, KIND_TEXT, AT(admin_token_file),
	 "a file that contains the token which clients of --admin-listen "
	 "must send"},
	{"health-listen", 0, "ADDRESS:PORT", RUN, KIND_TEXT, AT(health_listen),
	 "serve /livez, /readyz and /metrics at this address, such as "
	 "'[::]:24080'"},
	{"recursive", 'r', NULL, STORE, KIND_FLAG, AT(recursive),
	 "delete: also delete all keys below KEY"},
	{"format", 0, "FORMAT", STORE, KIND_TEXT, AT(format),
	 "tree: with `consul`, print what `consul kv import` reads"},
	{"allow-empty", 0, NULL, STORE, KIND_FLAG, AT(allow_empty),
	 "tree --format: exit with 0 even if there are no keys"},
	{"index", 0, "N", STORE, KIND_COUNT, AT(index),
	 "watch, history: begin with the changes after this index"},
	{"count", 0, "N", STORE, KIND_COUNT, AT(count),
	 "watch: exit after N changes"},
	{"try", 0, NULL, STORE, KIND_FLAG, AT(try_only),
	 "lock: exit with 1 instead of waiting if the lock is taken"},
	{"at-key", 0, NULL, STORE, KIND_FLAG, AT(at_key),
	 "lock: also store the holder's host and process id at KEY"},
	{"ttl", 0, "TIME", STORE, KIND_TIME, AT(ttl_ms),
	 "lock: how long the lock remains if kvmirror is killed (default "
	 "15s)"},
	{"json", 0, NULL,
	 SYNC | INSPECT | DIFF | STATUS | CTL | WAIT | CUTOVER | FAILOVER | REFILL |
	 UNDELETE | STORE | BACKENDS | VERSION,
	 KIND_FLAG,
	 AT(json), "print results as JSON"},
	{"quiet", 'q', NULL, SYNC, KIND_FLAG, AT(quiet),
	 "show no progress and no summary; log only warnings and errors"},
	{"timeout", 0, "TIME", SYNC | INSPECT | DIFF | UNDELETE, KIND_TIME, AT(timeout_ms),
	 "fail after this long without progress (default 30s)"},
	{"timeout", 0, "TIME", STORE, KIND_TIME, AT(timeout_ms),
	 "fail after this long without progress (default 30s); lock: how long "
	 "to wait for the lock"},
	{"timeout", 0, "TIME", STATUS | CTL | FAILOVER | REFILL, KIND_TIME, AT(timeout_ms),
	 "how long to wait for the agent's answer (default 30s)"},
	{"timeout", 0, "TIME", HEALTH, KIND_TIME, AT(timeout_ms),
	 "how long to wait for the agent's answer (default 5s)"},
	{"timeout", 0, "TIME", WAIT, KIND_TIME, AT(timeout_ms),
	 "how long to wait (default 10m)"},
	{"timeout", 0, "TIME", CUTOVER, KIND_TIME, AT(timeout_ms),
	 "abort if --freeze or the writes have not ended by then (default "
	 "60s)"},
	{"log-level", 0, "LEVEL", SYNC | INSPECT | RUN | DIFF | STORE, KIND_TEXT,
	 AT(log_level),
	 "debug, info, warn or error (default: info; on a terminal, short "
	 "summaries replace most log lines)"},
	{"log-format", 0, "FORMAT", SYNC | INSPECT | RUN | DIFF | STORE, KIND_TEXT,
	 AT(log_format), "text or json (default: text on a terminal, else json)"},
	{"help", 'h', NULL, ALL, KIND_FLAG, AT(help), "print this help"},
};
/* clang-format on */

/* All options: --config, the settings of a route, then the others. */
static struct cli_option options[KV_COUNT(own_options) + CONF_SETTINGS_MAX];
static size_t n_options;

static void add_setting(const struct conf_setting *s)
{
	bool diff = (s->flags & CONF_SYNC_ONLY) == 0;

	if (s->option != NULL) {
		options[n_options++] = (struct cli_option){
		    .name = s->option,
		    .arg = s->arg,
		    .commands = SYNC | INSPECT | (diff ? DIFF : 0),
		    .kind = KIND_ROUTE,
		    .help = s->help};
	}
}

static void fill_options(void)
{
	if (n_options > 0) {
		return;
	}
	options[n_options++] = own_options[0];
	for (size_t i = 0; conf_settings[i].key != NULL; i++) {
		add_setting(&conf_settings[i]);
	}
	for (size_t i = 1; i < KV_COUNT(own_options); i++) {
		options[n_options++] = own_options[i];
	}
}

/* ---- the help ---------------------------------------------------------- */

/* The columns between which the help of an option is printed. */
#define HELP_AT 28
#define HELP_END 79

/* Prints the text in lines that begin at column HELP_AT. */
static void print_wrapped(FILE *f, const char *text)
{
	size_t width = HELP_END - HELP_AT;

	while (strlen(text) > width) {
		size_t n = width;

		while (n > 0 && text[n] != ' ') {
			n--;
		}
		(void)fprintf(f, "%.*s\n%*s", (int)n, text, HELP_AT, "");
		text += n + 1;
	}
	(void)fprintf(f, "%s\n", text);
}

static void usage_option(FILE *f, const struct cli_option *o)
{
	char left[48];

	(void)snprintf(
	    left, sizeof(left), "%s%c%s--%s%s%s", o->letter == 0 ? " " : "-",
	    o->letter == 0 ? ' ' : o->letter, o->letter == 0 ? "  " : ", ",
	    o->name, o->arg == NULL ? "" : " ", o->arg == NULL ? "" : o->arg);
	if (strlen(left) > HELP_AT - 4) {
		(void)fprintf(f, "  %s\n%*s", left, HELP_AT, "");
	} else {
		(void)fprintf(f, "  %-*s", HELP_AT - 2, left);
	}
	print_wrapped(f, o->help);
}

void cli_print_options(FILE *f, const struct cli_command *c)
{
	bool printed[KV_COUNT(options)] = {false};
	const char *name = c->common == NULL ? "" : c->common;

	fill_options();
	if (c->common != NULL) {
		(void)fprintf(f, "\nCommon options:\n");
	}
	for (size_t n; (n = strcspn(name, " ")) > 0;
	     name += n + (name[n] == ' ')) {
		for (size_t i = 0; i < n_options; i++) {
			if ((options[i].commands & c->bit) != 0 &&
			    strlen(options[i].name) == n &&
			    strncmp(options[i].name, name, n) == 0) {
				usage_option(f, &options[i]);
				printed[i] = true;
			}
		}
	}
	(void)fprintf(f, c->common == NULL ? "\nOptions:\n"
					   : "\nOther options:\n");
	for (size_t i = 0; i < n_options; i++) {
		if ((options[i].commands & c->bit) != 0 &&
		    options[i].help != NULL && !printed[i]) {
			usage_option(f, &options[i]);
		}
	}
}

bool cli_show_option(unsigned bit, size_t i, struct cli_shown_option *out)
{
	const struct conf_setting *s;

	fill_options();
	for (size_t k = 0; k < n_options; k++) {
		const struct cli_option *o = &options[k];

		if ((o->commands & bit) == 0 || o->help == NULL || i-- > 0) {
			continue;
		}
		s = o->kind == KIND_ROUTE ? conf_setting_find(o->name) : NULL;
		*out = (struct cli_shown_option){.name = o->name,
						 .letter = o->letter,
						 .arg = o->arg,
						 .help = o->help};
		if (s != NULL && s->kind == CONF_CHOICE && s->arg != NULL) {
			out->words = s->words;
		}
		return true;
	}
	return false;
}

/* ---- parsing --------------------------------------------------------------*/

/* getopt's tables for one command. getopt returns an option's letter, or 256
 * plus its index in `options`. */
struct tables {
	char letters[2 * KV_COUNT(options) + 2];
	struct option longs[KV_COUNT(options) + 1];
};

static void tables_fill(struct tables *t, unsigned bit)
{
	size_t i, n = 0, k = 0;

	t->letters[k++] = ':';
	for (i = 0; i < n_options; i++) {
		const struct cli_option *o = &options[i];

		if ((o->commands & bit) == 0) {
			continue;
		}
		t->longs[n++] = (struct option){
		    .name = o->name,
		    .has_arg = o->arg == NULL ? no_argument : required_argument,
		    .val = 256 + (int)i};
		if (o->letter != 0) {
			t->letters[k++] = o->letter;
			if (o->arg != NULL) {
				t->letters[k++] = ':';
			}
		}
	}
	t->longs[n] = (struct option){0};
	t->letters[k] = '\0';
}

/* Finds the option for what getopt returned. */
static const struct cli_option *find_option(int code, unsigned bit)
{
	size_t i;

	if (code >= 256) {
		return &options[code - 256];
	}
	for (i = 0; i < n_options; i++) {
		if (options[i].letter == code &&
		    (options[i].commands & bit) != 0) {
			return &options[i];
		}
	}
	return NULL;
}

static int parse_count(const char *name, const char *text, uint64_t *out,
		       struct kv_err *err)
{
	char word[SHOWN_MAX];
	uint64_t n;

	if (!decimal_parse(slice_str(text), &n) || n > INT64_MAX) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "--%s: %s, expected a number", name,
			       shown_word(text, word));
	}
	*out = n;
	return KV_OK;
}

static int parse_time(const char *name, const char *text, uint64_t *out,
		      struct kv_err *err)
{
	static const struct duration_bounds bounds = {.min_ms = 1,
						      .max_ms = TIME_MAX_MS};
	char option[64];

	(void)snprintf(option, sizeof(option), "--%s", name);
	return duration_parse(option, text, &bounds, out, err);
}

static int take_option(struct cli_args *a, const struct cli_option *o,
		       const char *text, struct kv_err *err)
{
	void *at = (char *)a + o->offset;
	int status;

	switch (o->kind) {
	case KIND_FLAG:
		*(bool *)at = true;
		return KV_OK;
	case KIND_TEXT:
		if (text[0] == '\0') {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "--%s: must not be empty", o->name);
		}
		if (strcmp(o->arg, "FILE") == 0 &&
		    strstr(text, "://") != NULL) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "--%s: expected a file path, not a URI",
				       o->name);
		}
		*(const char **)at = text;
		return KV_OK;
	case KIND_COUNT:
		a->index_given |= at == &a->index;
		return parse_count(o->name, text, at, err);
	case KIND_TIME:
		return parse_time(o->name, text, at, err);
	case KIND_ARGUMENT:
		if (a->n_args == CLI_ARGS_MAX) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "--%s: given too often", o->name);
		}
		a->args[a->n_args++] = text;
		return KV_OK;
	case KIND_ROUTE:
		break;
	}
	a->route_given = true;
	status = conf_route_set(&a->route, o->name,
				o->arg == NULL ? "yes" : text, err);
	if (status != KV_OK) {
		/* The text begins with the name, without the dashes. */
		struct kv_err inner = *err;

		(void)kv_fail(err, status, "--%s", inner.text);
	}
	return status;
}

/* The error for a word that begins with '-' and is no option of the command.
 * The message does not repeat a value, which may be secret. */
static int unknown_option(const struct cli_command *c, const char *word,
			  struct kv_err *err)
{
	struct cli_shown_option o;
	char name[SHOWN_MAX];

	if (c->bit == STORE) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "unknown option; put '--' before a KEY or VALUE "
			       "that begins with "
			       "'-'");
	}
	if (optopt > 0) {
		return kv_fail(err, KV_BAD_ARGUMENT, "unknown option -%c",
			       optopt);
	}
	(void)snprintf(name, sizeof name, "%.*s", (int)strcspn(word, "=:@"),
		       word);
	for (size_t i = 0; cli_show_option(c->bit, i, &o); i++) {
		if (cli_resembles(name + strspn(name, "-"), o.name)) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "unknown option %s (did you mean --%s?)",
				       name, o.name);
		}
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "unknown option %s", name);
}

/* The error for the word that getopt refused. */
static int bad_option(int code, char **argv, const struct cli_command *c,
		      struct kv_err *err)
{
	const char *word = argv[optind - 1];

	if (code == ':') {
		return kv_fail(err, KV_BAD_ARGUMENT, "%s needs a value", word);
	}
	if (optopt >= 256) {
		return kv_fail(err, KV_BAD_ARGUMENT, "--%s takes no value",
			       options[optopt - 256].name);
	}
	return unknown_option(c, word, err);
}

static int parse_options(int argc, char **argv, struct cli_args *a,
			 struct kv_err *err)
{
	struct tables t = {0};
	int code, status = KV_OK;

	tables_fill(&t, a->command->bit);
	/* 0 resets getopt, which keeps the position of an earlier call. */
	optind = 0;
	opterr = 0;
	while (status == KV_OK && (code = getopt_long(argc, argv, t.letters,
						      t.longs, NULL)) != -1) {
		if (code == '?' || code == ':') {
			status = bad_option(code, argv, a->command, err);
		} else {
			status = take_option(
			    a, find_option(code, a->command->bit), optarg, err);
		}
	}
	return status;
}

static int take_args(int argc, char **argv, struct cli_args *a,
		     struct kv_err *err)
{
	const struct cli_command *c = a->command;
	size_t words = (size_t)(argc - optind), n = words + a->n_args;

	if (a->help) {
		return KV_OK;
	}
	/* FILE is short for -c FILE. */
	if ((c->bit & (CHECK | RUN)) != 0 && n == 1 && a->conf == NULL) {
		return take_option(a, find_option('c', c->bit), argv[optind],
				   err);
	}
	if (n < c->min_args || n > c->max_args) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: usage: kvmirror %s %s",
			       n < c->min_args ? "arguments are missing"
					       : "too many arguments",
			       c->name, c->synopsis);
	}
	/* The values of --route are there already, and become the last. */
	memmove(a->args + words, a->args, a->n_args * sizeof *a->args);
	memcpy(a->args, argv + optind, words * sizeof *a->args);
	a->n_args = n;
	return KV_OK;
}

/* For `store lock`, the words behind `--` are the command to run: stores them
 * in a->tail and returns the number of words before. Other commands keep all
 * words: behind `--` they may have arguments that begin with '-'. */
static int cut_tail(int argc, char **argv, struct cli_args *a)
{
	bool lock = false;

	for (int i = 1; i < argc; i++) {
		if (strcmp(argv[i], "--") == 0 && lock) {
			a->tail = argv + i + 1;
			a->n_tail = (size_t)(argc - i - 1);
			return i;
		}
		lock |=
		    a->command->bit == STORE && strcmp(argv[i], "lock") == 0;
	}
	return argc;
}

static uint64_t default_timeout_ms(unsigned bit)
{
	switch (bit) {
	case HEALTH:
		return HEALTH_TIMEOUT_MS;
	case WAIT:
		return WAIT_TIMEOUT_MS;
	case CUTOVER:
		return CUTOVER_TIMEOUT_MS;
	default:
		return TIMEOUT_MS;
	}
}

int cli_parse_words(int argc, char **argv, struct cli_args *out,
		    struct kv_err *err)
{
	int status;

	fill_options();
	out->words = argv + 2;
	out->n_words = (size_t)argc - 2;
	argc = 1 + cut_tail(argc - 1, argv + 1, out);
	status = parse_options(argc - 1, argv + 1, out, err);
	out->timeout_given = out->timeout_ms != 0;
	if (!out->timeout_given) {
		out->timeout_ms = default_timeout_ms(out->command->bit);
	}
	if (out->quiet_ms == 0) {
		out->quiet_ms = QUIET_MS;
	}
	if (status == KV_OK) {
		status = take_args(argc - 1, argv + 1, out, err);
	}
	if (status == KV_BAD_ARGUMENT) {
		struct kv_err inner = *err;

		(void)kv_fail(err, status, "%s: %s; see kvmirror %s --help",
			      argv[1], inner.text, argv[1]);
	}
	return status;
}

void cli_args_clear(struct cli_args *args)
{
	conf_route_clear(&args->route);
}
