/* commands.c: the table of commands with their usage texts, and cli_main, which
 * runs the command that the command line names.
 *
 *   argv --cli_parse--> struct cli_args --> cmd_*(cli, args) --> exit code
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cli/admin_client.h"
#include "agent/cli/cli_int.h"
#include "agent/cli/out.h"
#include "store/base/text/shown.h"

/* clang-format off */
static const struct cli_command commands[] = {
	{"sync", SYNC, 0, 2, cmd_sync,
	 .synopsis = "SOURCE TARGET | -c FILE [ROUTE] [options]",
	 .summary = "copy keys from one store to another",
	 .common = "follow config dry-run include exclude conflict delete rollback json quiet",
	 .example =
	 "  kvmirror sync zk://zk1:2181/app etcd://etcd1:2379/app\n"
	 "  kvmirror sync etcd://etcd1:2379/app sqlite:app.db --follow\n"
	 "  kvmirror sync -c kvmirror.yaml\n",
	 .help =
	 "Copies the keys of SOURCE to TARGET and exits. With --follow, it keeps\n"
	 "running and copies each change as it happens. A key that was copied earlier\n"
	 "and is no longer in SOURCE is deleted from TARGET.\n"
	 "\n"
	 "With -c, it makes one pass over the file's routes, or over ROUTE, with the\n"
	 "same settings and state file as `run`. The worst exit code counts.\n"
	 "\n"
	 "In a pipe, \"index N\" means that TARGET has all changes of SOURCE up to N.\n"
	 "After an interruption, run the same command again to continue.\n"
	 "\n"
	 "To restore an earlier state, give a SOURCE such as 'sqlite:backup.db?at=10m',\n"
	 "'etcd://host/app?at=r4711' or 'file:snapshot.db?prefix=/app'. Newer keys stay,\n"
	 "unless --delete is all. 'sqlite:backup.db?at=10m..' is the backup's present\n"
	 "state without the deletes of the last ten minutes.\n",
	 .exit_codes =
	 "  0  all keys were copied\n"
	 "  1  keys or routes were left out, the source has never had a key, or deletes\n"
	 "     or a conflict need your decision\n"
	 "  2  invalid command line or configuration\n"
	 "  3  a store or the state file failed, or the copy was interrupted\n"},
	{"inspect", INSPECT, 1, 2, cmd_inspect,
	 .synopsis = "SOURCE [TARGET] [options]",
	 .summary = "show what is in a store, and what would not arrive",
	 .common = "depth include exclude json",
	 .example =
	 "  kvmirror inspect zk://zk1:2181/app\n"
	 "  kvmirror inspect zk://zk1:2181/app etcd://etcd1:2379/app\n",
	 .help =
	 "Reads SOURCE once, and shows its size, its largest subtrees and values, and\n"
	 "its leases, counters, ACLs and Flags. It writes nothing, and needs no state.\n"
	 "\n"
	 "With TARGET, it also shows what a `sync` with the same options would lose or\n"
	 "change, and what TARGET already has.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  1  some keys would not arrive at TARGET; without it, some cannot be read\n"
	 "  2  invalid command line\n"
	 "  3  a store failed\n"},
	{"init", INIT, 2, 2, cmd_init,
	 .synopsis = "SOURCE TARGET",
	 .summary = "print a configuration file to start from",
	 .example =
	 "  kvmirror init zk://zk1:2181/app etcd://etcd1:2379/app > kvmirror.yaml\n",
	 .help =
	 "Prints a commented configuration file for `kvmirror run`, with one route\n"
	 "from SOURCE to TARGET. It checks the URIs but does not connect to any\n"
	 "server.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  2  invalid command line or URI\n"
	 "  3  the output could not be written\n"},
	{"check", CHECK, 0, 0, cmd_check,
	 .synopsis = "FILE | -c FILE",
	 .summary = "check a configuration file",
	 .example =
	 "  kvmirror check kvmirror.yaml\n",
	 .help =
	 "Checks a configuration file and reports each mistake with its line number.\n"
	 "It does not connect to any server.\n",
	 .exit_codes =
	 "  0  the file is valid\n"
	 "  2  the file is invalid or unreadable, or the command line is invalid\n"
	 "  3  the check itself failed\n"},
	{"run", RUN, 0, 0, cmd_run,
	 .synopsis = "FILE | -c FILE [options]",
	 .summary = "run the routes of a configuration file as an agent",
	 .common = "config watch admin-listen health-listen",
	 .example =
	 "  kvmirror run -c kvmirror.yaml\n",
	 .help =
	 "Runs all routes of a configuration file until Ctrl-C or SIGTERM. If a server\n"
	 "is unreachable, the agent keeps retrying. SIGHUP reloads the file, and\n"
	 "SIGUSR1 logs the status of each route.\n",
	 .exit_codes =
	 "  0  stopped by SIGTERM or Ctrl-C\n"
	 "  2  invalid command line or configuration\n"
	 "  3  failed, for example because the state file is in use or damaged\n"},
	{"status", STATUS, 0, 2, cmd_status,
	 .synopsis = "[ROUTE | SOURCE TARGET] [options]",
	 .summary = "show the progress and errors of each route",
	 .common = "config verbose list key json",
	 .example =
	 "  kvmirror status -c kvmirror.yaml\n"
	 "  kvmirror status -c kvmirror.yaml app --list conflicts\n",
	 .help =
	 "Shows the state of each route, and what to do about it. It asks the running\n"
	 "agent, or reads the state file if no agent is running.\n"
	 "\n"
	 "Give SOURCE TARGET for a copy made by `sync`, -c FILE for the routes of\n"
	 "`run`, or --state FILE for any state file. Without arguments, it shows all\n"
	 "state files in the default directory.\n",
	 .exit_codes =
	 "  0  the status was shown, whether or not the routes are healthy\n"
	 "  2  invalid command line or configuration, or no such route\n"
	 "  3  the agent did not answer, or the state file could not be read\n"},
	{"diff", DIFF, 0, 2, cmd_diff,
	 .synopsis = "SOURCE TARGET | -c FILE [ROUTE] [options]",
	 .summary = "compare two stores and list the keys that differ",
	 .common = "config include exclude owned repair json",
	 .example =
	 "  kvmirror diff zk://zk1:2181/app etcd://etcd1:2379/app\n"
	 "  kvmirror diff -c kvmirror.yaml app\n",
	 .help =
	 "Compares keys and values, and prints one line for each key that differs:\n"
	 "  missing KEY      the key is only in SOURCE\n"
	 "  extra KEY        the key is only in TARGET\n"
	 "  changed KEY      the values differ, or a copy lacks its znode's ACL\n"
	 "  behind KEY       its counter of sequential names is lower in TARGET\n"
	 "  unreadable KEY   one of the stores denies access to the key\n",
	 .exit_codes =
	 "  0  the stores are equal, or --repair succeeded\n"
	 "  1  the stores differ, or some keys could not be compared or repaired\n"
	 "  2  invalid command line or configuration\n"
	 "  3  a store or the state file failed, or the command was interrupted\n"},
	{"ctl", CTL, 1, 2, cmd_ctl,
	 .synopsis = "ACTION [ROUTE] [options]",
	 .summary = "pause, resume or otherwise control a running agent",
	 .common = "config for wait hold max-writes max-bytes",
	 .example =
	 "  kvmirror ctl pause app -c kvmirror.yaml --for 1h\n"
	 "  kvmirror ctl resume app -c kvmirror.yaml\n",
	 .help =
	 "Sends a command to a running agent. ROUTE is optional if the agent has only\n"
	 "one route. ACTION is one of:\n"
	 "  pause ROUTE        stop writing to the target until `resume`, even across\n"
	 "                     restarts; with --for, resume automatically\n"
	 "  resume ROUTE       continue after a pause\n"
	 "  reconcile ROUTE    compare both sides in full and overwrite the target's\n"
	 "                     keys that differ, even if they are newer\n"
	 "  verify ROUTE       compare all values now and list the differences; with\n"
	 "                     --wait, print the result\n"
	 "  release ROUTE --hold ID\n"
	 "                     allow the deletes that `status` shows as held, once,\n"
	 "                     or let a route in doubt write again\n"
	 "  limit ROUTE --max-writes N --max-bytes N\n"
	 "                     change the rate limits until the agent exits or the\n"
	 "                     limits in the configuration file change\n"
	 "  cancel ROUTE       cancel the command that is in progress\n"
	 "  reload             reload the configuration file\n"
	 "  log-level LEVEL    set debug, info, warn or error until the next reload\n"
	 "  backup FILE        copy the state file, whether or not an agent is running;\n"
	 "                     `-` writes the copy to standard output\n",
	 .exit_codes =
	 "  0  success\n"
	 "  1  verify --wait has found differences\n"
	 "  2  invalid command line, or no such route\n"
	 "  3  the agent refused or did not answer, or verify --wait has no result\n"},
	{"wait", WAIT, 0, 1, cmd_wait,
	 .synopsis = "[ROUTE] [options]",
	 .summary = "wait until a route has caught up",
	 .common = "config lag timeout",
	 .example =
	 "  kvmirror wait app -c kvmirror.yaml --lag 5s\n",
	 .help =
	 "Waits until the target of a route has everything that its source had when the\n"
	 "command started. If the agent is still starting, it waits for that too.\n"
	 "After a restart or an outage, it also waits until both stores are compared.\n"
	 "ROUTE is optional if the agent runs only one route.\n"
	 "\n"
	 "If held deletes or listed differences need your decision, it says so and exits\n"
	 "with 1, without waiting for --timeout. It does not wait for quarantined keys.\n",
	 .exit_codes =
	 "  0  the route has caught up\n"
	 "  1  a decision is needed, or the route did not catch up within --timeout\n"
	 "  2  invalid command line, or no such route\n"
	 "  3  no agent answered, or the route was cut over or has failed over\n"},
	{"cutover", CUTOVER, 1, CLI_ARGS_MAX, cmd_cutover,
	 .synopsis = "ROUTE... [options]",
	 .summary = "switch applications from the source to the target",
	 .common = "config dry-run freeze back finish",
	 .example =
	 "  kvmirror cutover app -c kvmirror.yaml --dry-run\n"
	 "  kvmirror cutover app -c kvmirror.yaml --freeze 'systemctl stop app'\n",
	 .help =
	 "Moves applications from the source of a route to its target. It looks for\n"
	 "clients that still use the source, waits until writes to the source have\n"
	 "stopped, compares both sides, and then switches. Several routes switch\n"
	 "together or not at all.\n"
	 "\n"
	 "After the switch, the agent copies changes in the opposite direction as\n"
	 "ROUTE-back, so that you can return with --back. If the command fails or is\n"
	 "interrupted before the switch, the route keeps running unchanged.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  1  aborted or refused; the command has not switched, and will not\n"
	 "  2  invalid command line, or the route cannot be reversed\n"
	 "  3  the cutover failed, or its result is unknown\n"},
	{"failover", FAILOVER, 0, CLI_ARGS_MAX, cmd_failover,
	 .synopsis = "ROUTE... | --all [options]",
	 .summary = "make the target primary when the source is dead",
	 .common = "config dry-run all rejoin back force forget",
	 .example =
	 "  kvmirror failover app -c kvmirror.yaml --dry-run\n"
	 "  kvmirror failover app -c kvmirror.yaml\n"
	 "  kvmirror failover --all -c kvmirror.yaml\n"
	 "  kvmirror failover app -c kvmirror.yaml --rejoin\n",
	 .help =
	 "Makes the target of a route primary without the source, and reports how\n"
	 "complete the target is. From then on, nothing from the old store overwrites\n"
	 "it. With -c, this works even if the agent and its state file are gone.\n"
	 "Several routes fail over independently, and the exit code is the worst.\n"
	 "\n"
	 "When the old store is back, --rejoin saves the values that only it has,\n"
	 "makes it equal to the new primary, and keeps it so as ROUTE-back.\n"
	 "\n"
	 "End a rehearsal with --forget, which works like `cutover --forget`.\n"
	 "--rejoin would overwrite the store that the applications still use.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  1  refused, as when the source still answers, or --all took no route\n"
	 "  2  invalid command line, or the route cannot be reversed\n"
	 "  3  the failover failed, or its result is unknown\n"},
	{"refill", REFILL, 1, 1, cmd_refill,
	 .synopsis = "ROUTE [options]",
	 .summary = "put back what the source has lost",
	 .common = "config dry-run delete json",
	 .example =
	 "  kvmirror refill app -c kvmirror.yaml --dry-run\n"
	 "  kvmirror refill app -c kvmirror.yaml\n",
	 .help =
	 "Copies the keys of a held route from its target back to its source, and lets\n"
	 "the route follow again. The route's agent must be running.\n"
	 "\n"
	 "If the source went back or was replaced, stop its applications first. Values\n"
	 "that differ are saved and overwritten, and deleted keys that a restore has\n"
	 "brought back are deleted again. If the route only holds deletes, just those\n"
	 "keys are created. If the target has newer values, just those are copied.\n"
	 "After an interruption, repeat the command.\n",
	 .exit_codes =
	 "  0  success; with --dry-run, the refill can run\n"
	 "  1  refused or incomplete, or the route still waits\n"
	 "  2  invalid command line, or no such route\n"
	 "  3  no agent answered, or the result is unknown\n"},
	{"undelete", UNDELETE, 2, 3, cmd_undelete,
	 .synopsis = "ROUTE TREE | SOURCE TARGET TREE --since TIME [options]",
	 .summary = "bring back keys that were deleted by mistake",
	 .common = "config since overwrite dry-run json",
	 .example =
	 "  kvmirror undelete app /item --since 1h -c kvmirror.yaml --dry-run\n"
	 "  kvmirror undelete app /item --since 1h -c kvmirror.yaml\n",
	 .help =
	 "A route keeps the values of the keys that it deletes, by default for 30 days.\n"
	 "This command creates the keys of TREE that were deleted since TIME again, in\n"
	 "the store that is primary. Each gets the value that it had before its first\n"
	 "delete. Keys that exist stay as they are. Repeating the command is safe.\n"
	 "\n"
	 "`status --key TREE` prints this command for the latest deletes. Run both on\n"
	 "the agent's machine. Leased keys, and keys that were deleted within a minute\n"
	 "of their creation, are usually not kept.\n",
	 .exit_codes =
	 "  0  the keys that the log has kept exist again\n"
	 "  1  no value was found, or some keys may still be missing\n"
	 "  2  invalid command line or configuration, or no such route\n"
	 "  3  a store or a file failed, or the command was interrupted\n"},
	{"health", HEALTH, 0, 0, cmd_health,
	 .synopsis = "[options]",
	 .summary = "check that an agent is alive",
	 .common = "config ready",
	 .example =
	 "  kvmirror health -c kvmirror.yaml\n",
	 .help =
	 "Checks that a running agent answers, for use as the health check of a\n"
	 "container. Unreachable stores and routes that need your decision do not make\n"
	 "the check fail.\n",
	 .exit_codes =
	 "  0  the agent answers\n"
	 "  1  the agent does not answer or, with --ready, is not ready\n"
	 "  2  invalid command line\n"},
	{"store", STORE, 2, 4, cmd_store,
	 .synopsis = "CALL URI [KEY [VALUE]] [options] [-- COMMAND...]",
	 .summary = "read, write, watch or lock keys in one store",
	 .common = "recursive json timeout",
	 .example =
	 "  kvmirror store put sqlite:app.db /color blue\n"
	 "  kvmirror store tree etcd://etcd1:2379/app\n",
	 .help =
	 "Reads or writes one store. CALL is one of:\n"
	 "  get URI KEY           print the value\n"
	 "  put URI KEY VALUE     write the value; '-' reads it from standard input\n"
	 "  delete URI KEY        delete the key; with --recursive, also all keys below\n"
	 "  exists URI KEY        print true or false\n"
	 "  list URI [DIR]        print the keys below DIR\n"
	 "  tree URI [DIR]        print the keys below DIR with their values\n"
	 "  watch URI [KEY|DIR/]  print each change: index, action, key, value\n"
	 "  history URI [KEY]     print past changes: time, revision, action, key; for\n"
	 "                        etcd, its snapshots, and SQLite files with history=;\n"
	 "                        --json adds the values\n"
	 "  lock URI KEY -- COMMAND [ARG...]\n"
	 "                        wait for the lock KEY (at most --timeout, if given)\n"
	 "                        and run COMMAND with the fencing token in\n"
	 "                        KVMIRROR_LOCK_TOKEN; stop COMMAND if the lock is lost\n"
	 "\n"
	 "KEY begins with '/' and is relative to the prefix in the URI. In the output,\n"
	 "unprintable bytes of a key appear as %XX, and so do those of a value on a\n"
	 "terminal. get, exists, list and tree also accept a KEY in that form.\n",
	 .exit_codes =
	 "  0  success; `lock` exits with the code of COMMAND instead\n"
	 "  1  no such key, some keys were left out, or the lock is taken\n"
	 "  2  invalid command line\n"
	 "  3  the store failed, or the lock was lost\n"},
	{"backends", BACKENDS, 0, 1, cmd_backends,
	 .synopsis = "[NAME] [--json]",
	 .summary = "list the supported stores and their URI options",
	 .example =
	 "  kvmirror backends zk\n",
	 .help =
	 "Lists the supported stores with their URI schemes and options. With the name\n"
	 "or a scheme of a store, it lists only that one.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  2  invalid command line\n"
	 "  3  the output could not be written\n"},
	{"version", VERSION, 0, 0, cmd_version,
	 .synopsis = "[--json]",
	 .summary = "print the version",
	 .example =
	 "  kvmirror version --json\n",
	 .help =
	 "Prints the version. With --json, it also prints how the program was built.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  2  invalid command line\n"
	 "  3  the output could not be written\n"},
	{"completion", COMPLETION, 1, 1, cmd_completion,
	 .synopsis = "bash|zsh|fish",
	 .summary = "print a completion script for a shell",
	 .example =
	 "  source <(kvmirror completion bash)\n",
	 .help =
	 "Prints a script that completes commands and options in the given shell. In\n"
	 "bash, it also completes route names.\n",
	 .exit_codes =
	 "  0  success\n"
	 "  2  invalid command line\n"
	 "  3  the output could not be written\n"},
};
/* clang-format on */

const struct cli_command *cli_commands(size_t *n)
{
	*n = KV_COUNT(commands);
	return commands;
}

static const struct cli_command *find_command(const char *name)
{
	size_t i;

	for (i = 0; i < KV_COUNT(commands); i++) {
		if (strcmp(commands[i].name, name) == 0) {
			return &commands[i];
		}
	}
	return NULL;
}

bool cli_resembles(const char *word, const char *known)
{
	return shown_typos(word, known) != SIZE_MAX;
}

static int unknown_command(const char *name, struct kv_err *err)
{
	char word[SHOWN_MAX], hint[64] = "; see";

	if (ctl_has_action(name)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "unknown command '%s'; did you mean ctl %s?",
			       name, name);
	}

	for (size_t i = KV_COUNT(commands); i-- > 0;) {
		if (cli_resembles(name, commands[i].name)) {
			(void)snprintf(hint, sizeof hint,
				       "; did you mean '%s'? See",
				       commands[i].name);
		}
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "unknown command %s%s kvmirror --help",
		       shown_word(name, word), hint);
}

/* ---- usage texts -------------------------------------------------------- */

#define COPYING (SYNC | INSPECT | DIFF | STORE)
#define RUNNING (INIT | CHECK | RUN | STATUS | CTL | WAIT | HEALTH)
#define SWITCHING (CUTOVER | FAILOVER | REFILL)

static void usage_group(FILE *f, const char *title, unsigned bits)
{
	(void)fprintf(f, "\n%s:\n", title);
	for (size_t i = 0; i < KV_COUNT(commands); i++) {
		if ((commands[i].bit & bits) != 0) {
			(void)fprintf(f, "  kvmirror %-12s%s\n",
				      commands[i].name, commands[i].summary);
		}
	}
}

static void usage_others(FILE *f)
{
	const char *before = "\nAlso: ";

	for (size_t i = 0; i < KV_COUNT(commands); i++) {
		if ((commands[i].bit & (COPYING | RUNNING | SWITCHING)) == 0) {
			(void)fprintf(f, "%s%s", before, commands[i].name);
			before = ", ";
		}
	}
	(void)fprintf(f, "\n");
}

static void usage_all(FILE *f)
{
	(void)fprintf(f, "kvmirror copies keys from one key-value store to "
			 "another and keeps the copy\nup to date.\n\n"
			 "Example:\n  kvmirror sync zk://zk1:2181/app "
			 "etcd://etcd1:2379/app\n");
	usage_group(f, "Copy keys", COPYING);
	usage_group(f, "Run a mirror", RUNNING);
	usage_group(f, "Switch or recover stores", SWITCHING);
	usage_others(f);
	(void)fprintf(f, "\nA store is named by a URI: "
			 "etcd://HOST:2379/PREFIX, zk://HOST:2181/PREFIX,\n"
			 "consul://HOST:8500/PREFIX, sqlite:FILE or "
			 "dir:FOLDER. A source can also be\n"
			 "file:PATH, which is an export or a YAML, JSON, "
			 "properties or .env file.\n\n"
			 "Run `kvmirror COMMAND --help` for examples, options "
			 "and exit codes.\n");
}

static void usage_command(FILE *f, const struct cli_command *c)
{
	(void)fprintf(f, "Example:\n%s\nUsage: kvmirror %s %s\n\n%s",
		      c->example, c->name, c->synopsis, c->help);
	cli_print_options(f, c);
	(void)fprintf(f, "\nExit codes:\n%s", c->exit_codes);
}

/* ---- the program -------------------------------------------------------- */

int cli_parse(int argc, char **argv, struct cli_args *out, struct kv_err *err)
{
	PRE(argc >= 2);
	*out = (struct cli_args){0};
	conf_route_init(&out->route);
	out->command = find_command(argv[1]);
	if (out->command == NULL) {
		return unknown_command(argv[1], err);
	}
	return cli_parse_words(argc, argv, out, err);
}

static bool is_one_of(const char *word, const char *a, const char *b,
		      const char *c)
{
	return strcmp(word, a) == 0 || strcmp(word, b) == 0 ||
	       strcmp(word, c) == 0;
}

static int print_usage(const struct cli_command *c)
{
	struct out o;

	out_init(&o);
	if (c == NULL) {
		usage_all(stdout);
	} else {
		usage_command(stdout, c);
	}
	if (ferror(stdout)) {
		o.error = EIO;
	}
	return out_finish(&o, CLI_OK);
}

int cli_main(const struct store_registry *registry, int argc, char **argv)
{
	struct cli cli = {.registry = registry};
	struct cli_args args;
	struct kv_err err = {0};
	int code;

	if (argc < 2) {
		usage_all(stderr);
		return CLI_USAGE;
	}
	if (is_one_of(argv[1], "help", "--help", "-h") &&
	    (argc == 2 || find_command(argv[2]) != NULL)) {
		return print_usage(argc > 2 ? find_command(argv[2]) : NULL);
	}
	if (is_one_of(argv[1], "help", "--help", "-h")) {
		(void)unknown_command(argv[2], &err);
		return cli_error(&err);
	}
	if (is_one_of(argv[1], "--version", "-V", "-v")) {
		return cmd_version(&cli, NULL);
	}
	if (cli_parse(argc, argv, &args, &err) != KV_OK) {
		code = cli_error(&err);
	} else if (args.help) {
		code = print_usage(args.command);
	} else if (admin_choose(&cli, &args, &err) != KV_OK) {
		code = cli_error(&err);
		code = args.command->bit == HEALTH ? CLI_DIFFERENT : code;
	} else {
		cli.warns_of_uris =
		    (args.command->bit & (STATUS | CONTROL | UNDELETE)) == 0;
		code = args.command->run(&cli, &args);
	}
	cli_args_clear(&args);
	return code;
}
