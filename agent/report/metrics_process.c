/* metrics_process.c: the metrics of the process, under the names that all
 * programs give them. */
#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "agent/report/metrics_int.h"

/* Resident memory in bytes; 0: not known. */
static uint64_t resident_bytes(void)
{
	unsigned long pages = 0;
	FILE *f = fopen("/proc/self/statm", "re");

	if (f == NULL) {
		return 0;
	}
	if (fscanf(f, "%*u %lu", &pages) != 1) {
		pages = 0;
	}
	(void)fclose(f);
	return (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

static uint64_t cpu_us(void)
{
	struct timespec t = {0};

	(void)clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &t);
	return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

/* Open file descriptors, without the one that this function opens. */
static uint64_t open_fds(void)
{
	DIR *dir = opendir("/proc/self/fd");
	const struct dirent *entry;
	uint64_t n = 0;

	if (dir == NULL) {
		return 0;
	}
	/* Only this thread uses the stream. */
	while ((entry = readdir(dir)) != NULL) { /* NOLINT(concurrency-*) */
		n += entry->d_name[0] != '.' ? 1 : 0;
	}
	(void)closedir(dir);
	return n > 0 ? n - 1 : 0;
}

static uint64_t max_fds(void)
{
	struct rlimit limit = {0};

	(void)getrlimit(RLIMIT_NOFILE, &limit);
	return (uint64_t)limit.rlim_cur;
}

void metrics_process(struct metrics_out *o, uint64_t started_ms)
{
	metrics_one(o, "process_cpu_seconds_total", METRICS_COUNTER,
		    "CPU time that the process has used.", cpu_us(),
		    METRICS_US);
	metrics_one(o, "process_resident_memory_bytes", METRICS_GAUGE,
		    "Memory that the process uses.", resident_bytes(),
		    METRICS_PLAIN);
	metrics_one(o, "process_open_fds", METRICS_GAUGE,
		    "Open file descriptors.", open_fds(), METRICS_PLAIN);
	metrics_one(
	    o, "process_max_fds", METRICS_GAUGE,
	    "Maximum number of file descriptors that the process may open.",
	    max_fds(), METRICS_PLAIN);
	metrics_one(o, "process_start_time_seconds", METRICS_GAUGE,
		    "When the process started, in seconds since 1970.",
		    started_ms, METRICS_MS);
}
