/* cli.h: the command line of kvmirror, as its commands see it: the parsed
 * arguments, and what several commands need from them.
 *
 *   argv --cli_parse--> struct cli_args --> cmd_*(cli, args) --> exit code
 */
#ifndef KV_CLI_H
#define KV_CLI_H

#include "agent/cli/errors.h"
#include "conf/conf.h"
#include "store/store.h"

/* What every command gets beside its arguments. */
struct cli {
	const struct store_registry *registry;
	/* False for commands that ask an agent, which has its own environment.
	 */
	bool warns_of_uris;
};

#define CLI_ARGS_MAX 64

struct cli_command;

/* One parsed command line. Its strings belong to argv, except those of `route`,
 * which cli_args_clear frees. */
struct cli_args {
	const struct cli_command *command;
	const char *args[CLI_ARGS_MAX]; /* the words that are no options */
	size_t n_args;
	char **words; /* all that follow the command */
	size_t n_words;
	char **tail; /* `store lock`: the words behind `--`, then NULL */
	size_t n_tail;
	struct conf_route route; /* --conflict, --include ... */
	bool route_given;	 /* at least one of these was given */
	bool restores;		 /* SOURCE is a view of the past */
	bool loads_export;	 /* SOURCE is an export, without --state */
	/* --stateless, one of those two, or a pipe without --state. The
	 * ledger of an earlier run would make this one delete what that one
	 * wrote. */
	bool is_stateless;
	const char *conf; /* -c */
	const char *state;
	const char *admin; /* the URL of an agent */
	const char *token_file;
	const char *hold;
	const char *max_writes; /* `ctl limit` */
	const char *max_bytes;
	const char *admin_socket;
	const char *admin_listen;
	const char *admin_token_file;
	const char *health_listen;
	const char *list;
	const char *key;
	const char *format;
	bool help;
	bool follow;
	bool watch;
	bool wait; /* `ctl verify` */
	bool continue_sync;
	bool dry_run;
	bool json;
	bool quiet;
	bool verbose;
	bool owned;
	bool repair;
	bool recursive;
	bool allow_empty;
	bool try_only;
	bool at_key;
	bool ready;
	bool all;
	bool back;
	bool finish;
	bool forget;
	/* The dry run before a command for several routes: it prints nothing
	 * unless it fails. */
	bool is_precheck;
	bool force;
	bool rejoin;
	const char *save;
	const char *since;
	bool overwrites;
	const char *deletes; /* `refill --delete` */
	bool accept;
	bool without_mark;
	bool is_not_old_store;
	const char *freeze; /* a command for the shell */
	uint64_t quiet_ms;
	uint64_t for_ms; /* 0: not given */
	uint64_t lag_ms;
	uint64_t ttl_ms;
	uint64_t timeout_ms;
	bool timeout_given;
	uint64_t index;
	bool index_given;
	uint64_t count;
	uint64_t depth; /* 0: not given */
	const char *log_level;
	const char *log_format;
};

struct cli_command {
	const char *name;
	unsigned bit; /* names the command in each option's mask */
	size_t min_args;
	size_t max_args;
	int (*run)(const struct cli *cli, struct cli_args *args);
	const char *synopsis;
	const char *summary; /* its line in `kvmirror --help` */
	/* The options that its help lists first, separated by spaces, or NULL.
	 */
	const char *common;
	/* The parts of `kvmirror COMMAND --help`, as whole lines. */
	const char *example;
	const char *help;
	const char *exit_codes;
};

/* Parses a command line: argv[1] is the command. The error, KV_BAD_ARGUMENT,
 * says what is wrong and which --help explains it. Call cli_args_clear also
 * after an error. */
int cli_parse(int argc, char **argv, struct cli_args *out,
	      struct kv_err *err) KV_MUSTCHECK;
void cli_args_clear(struct cli_args *args);

/* The whole program: parses the command line and runs the command. Returns the
 * exit code. */
int cli_main(const struct store_registry *registry, int argc, char **argv);

struct cli_log {
	enum log_level level;
	enum log_format format;
	bool format_given;   /* false: text on a terminal, else JSON */
	bool uses_sentences; /* in place of info lines: `run` on a terminal */
};

/* Works out the log settings from the options and, where `conf` is not NULL,
 * from the file. An option beats the file. --quiet, which only `sync` has, sets
 * the level to warn.
 * cli_log_set puts them into effect: `run` does so after it has accepted the
 * whole file. */
int cli_log_of(const struct cli_args *args, const struct conf *conf,
	       struct cli_log *out, struct kv_err *err) KV_MUSTCHECK;
void cli_log_set(const struct cli_log *log);

/* cli_log_of and cli_log_set in one step. */
int cli_apply_log(const struct cli_args *args, const struct conf *conf,
		  struct kv_err *err) KV_MUSTCHECK;

/* Where the agent answers over HTTP: the settings of the file, where `conf` is
 * not NULL, and the options, which beat them. Free both with
 * conf_listen_clear, also after an error. */
int cli_listen_of(const struct cli_args *args, const struct conf *conf,
		  struct conf_listen *admin, struct conf_listen *health,
		  struct kv_err *err) KV_MUSTCHECK;

/* Loads a configuration file and checks the URIs of its routes without opening
 * a store. The caller frees *out with conf_free. Errors: KV_BAD_ARGUMENT, also
 * for a file that cannot be read. */
int cli_load_conf(const struct cli *cli, const char *path, struct conf **out,
		  struct kv_err *err) KV_MUSTCHECK;
/* Does the same, but adds each mistake to `all` and goes on: see conf_check.
 * *out has the routes without a mistake. */
int cli_check_conf(const struct cli *cli, const char *path,
		   struct conf_mistakes *all, struct conf **out,
		   struct kv_err *err) KV_MUSTCHECK;

/* For a command that takes either SOURCE TARGET or -c FILE [ROUTE]. Prints what
 * is wrong, and returns the exit code. */
int cli_check_uris_or_file(const struct cli_args *args);

/* Completes args->route from the arguments SOURCE TARGET. Its name is "sync".
 * Checks both URIs without opening a store. */
int cli_route_of_args(const struct cli *cli, struct cli_args *args,
		      struct kv_err *err) KV_MUSTCHECK;

enum cli_use { CLI_READS_ONCE, CLI_FOLLOWS, CLI_WRITES };

/* Checks that the URI's store can be used in this way, without opening it. With
 * CLI_READS_ONCE, it also reads a pipe to its end. Call it before signals are
 * handled and timeouts begin, since that may take any time. */
int cli_prepare_store(const struct cli *cli, const char *uri, enum cli_use use,
		      struct kv_err *err) KV_MUSTCHECK;

/* The path of the state file: --state; else `state` of the configuration; else
 * the default path for that configuration or, when `conf` is NULL, for SOURCE
 * TARGET. The caller frees *out, which is NULL with args->is_stateless. */
int cli_state_path(const struct cli *cli, const struct cli_args *args,
		   const struct conf *conf, char **out,
		   struct kv_err *err) KV_MUSTCHECK;

/* The commands. Each prints its own errors and returns the exit code. */
int cmd_sync(const struct cli *cli, struct cli_args *args);
int cmd_inspect(const struct cli *cli, struct cli_args *args);
int cmd_run(const struct cli *cli, struct cli_args *args);
int cmd_diff(const struct cli *cli, struct cli_args *args);
int cmd_status(const struct cli *cli, struct cli_args *args);
int cmd_ctl(const struct cli *cli, struct cli_args *args);
int cmd_health(const struct cli *cli, struct cli_args *args);
int cmd_cutover(const struct cli *cli, struct cli_args *args);
int cmd_failover(const struct cli *cli, struct cli_args *args);
int cmd_refill(const struct cli *cli, struct cli_args *args);
int cmd_undelete(const struct cli *cli, struct cli_args *args);
int cmd_wait(const struct cli *cli, struct cli_args *args);
int cmd_store(const struct cli *cli, struct cli_args *args);
int cmd_lock(const struct cli *cli, struct cli_args *args); /* store lock */
int cmd_history(const struct cli *cli,
		struct cli_args *args); /* store history */
int cmd_init(const struct cli *cli, struct cli_args *args);
int cmd_check(const struct cli *cli, struct cli_args *args);
int cmd_backends(const struct cli *cli, struct cli_args *args);
int cmd_version(const struct cli *cli, struct cli_args *args);
int cmd_completion(const struct cli *cli, struct cli_args *args);

#endif /* KV_CLI_H */
