/* trace.c: keeps the trace and the first failure of the running seed. */
#include "trace.h"

#include <stdarg.h>

static struct {
	FILE *out;
	const struct sim_sched *clock;
	char failure[1024];
} run;

void trace_begin(FILE *out)
{
	run.out = out;
	run.clock = NULL;
	run.failure[0] = '\0';
}

void trace_set_clock(const struct sim_sched *clock)
{
	run.clock = clock;
}

bool trace_is_on(void)
{
	return run.out != NULL;
}

static void print_line(const char *fmt, va_list ap) KV_PRINTF(1, 0);
static void print_line(const char *fmt, va_list ap)
{
	if (run.out == NULL) {
		return;
	}
	if (run.clock != NULL) {
		(void)fprintf(run.out, "%6llu %7llu ms  ",
			      (unsigned long long)run.clock->steps,
			      (unsigned long long)run.clock->now_ms);
	}
	(void)vfprintf(run.out, fmt, ap);
	(void)fputc('\n', run.out);
}

void trace(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_line(fmt, ap);
	va_end(ap);
}

void trace_world(void *ctx KV_UNUSED, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	print_line(fmt, ap);
	va_end(ap);
}

void trace_log(void *ctx KV_UNUSED, const char *line, size_t n)
{
	if (run.out != NULL) {
		(void)fputs("        log  ", run.out);
		(void)fwrite(line, 1, n, run.out);
	}
}

void run_fail(const char *fmt, ...)
{
	va_list ap;

	if (run_failed()) {
		return;
	}
	va_start(ap, fmt);
	(void)vsnprintf(run.failure, sizeof run.failure, fmt, ap);
	va_end(ap);
	POST(run_failed());
	trace("FAILED: %s", run.failure);
}

bool run_failed(void)
{
	return run.failure[0] != '\0';
}

const char *run_failure(void)
{
	return run.failure;
}
