/* main.c: prepares the process, registers the backends and runs the command
 * line. */
#include <fcntl.h>
#include <signal.h>
#include <sqlite3.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/cli/cli.h"
#include "agent/cli/out.h"
#include "agent/report/build_info.h"
#include "store/backends.h"
#include "store/internal/incomplete.h"

/* Each route needs files and connections: allows as many as the system does. */
static void raise_file_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) == 0 &&
	    limit.rlim_cur < limit.rlim_max) {
		limit.rlim_cur = limit.rlim_max;
		(void)setrlimit(RLIMIT_NOFILE, &limit);
	}
}

/* If a standard stream is closed, the next file that is opened gets its number,
 * and results or log lines would go into that file. So each closed stream is
 * replaced by /dev/null, opened the wrong way round: using it is still an
 * error. */
static void fill_closed_streams(void)
{
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++) {
		if (fcntl(fd, F_GETFD) == -1) {
			(void)open("/dev/null",
				   fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
		}
	}
}

/* The agent survives a kill at any instant, so nothing has to be cleaned up. */
static void out_of_memory(void)
{
	static const char text[] = "kvmirror: out of memory; give the process "
				   "more memory, and start it again\n";

	(void)!write(STDERR_FILENO, text, sizeof text - 1);
	_exit(CLI_FAILED);
}

int main(int argc, char **argv)
{
	struct store_registry registry = {0};
	struct kv_err err = {0};
	int code;

	/* SQLite counts the memory it uses under one mutex, for which the
	 * threads of a file's store and of the state would wait all the time.
	 * Nobody asks for that count. The setting holds for the whole process,
	 * so the program makes it, and not the library of stores. */
	(void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
	/* A delete from a history changes more pages than the 64 KiB that
	 * SQLite keeps in memory for a statement. It would write them to a
	 * temporary file. A larger journal is written in pieces of this size,
	 * and from 128 KiB on, SQLite reports those as a full disk. */
	(void)sqlite3_config(SQLITE_CONFIG_STMTJRNL_SPILL, 124 * 1024);
	kv_mem_on_failure(out_of_memory);
	fill_closed_streams();
	/* Writing to a closed pipe or connection then returns an error. */
	(void)signal(SIGPIPE, SIG_IGN);
	raise_file_limit();
	json_use_kv_malloc();
	build_set_revision(KVMIRROR_REVISION);
	if (store_register_all(&registry, &err) != KV_OK) {
		code = cli_error(&err);
	} else {
		code = cli_main(&registry, argc, argv);
	}
	store_registry_free(&registry);
	return store_has_left_incomplete_file() ? CLI_FAILED : code;
}
