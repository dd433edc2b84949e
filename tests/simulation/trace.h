/* trace.h: the trace and the first failure of the seed that is running. A
 * process runs one seed at a time, so these functions take no handle. */
#ifndef TRACE_H
#define TRACE_H

#include <stdio.h>

#include "sim_sched.h"

/* Begins a run that has not failed. Its trace goes to `out`; NULL: nowhere. */
void trace_begin(FILE *out);
/* Each line begins with the step and the time of `clock`, which must stay valid
 * while lines are traced. */
void trace_set_clock(const struct sim_sched *clock);
bool trace_is_on(void);

void trace(const char *fmt, ...) KV_PRINTF(1, 2);
/* The same, for fake_world.trace. */
void trace_world(void *ctx, const char *fmt, ...) KV_PRINTF(2, 3);
/* The same, for log_set_sink(). */
void trace_log(void *ctx, const char *line, size_t n);

/* Fails the run. Only the first failure is kept. */
void run_fail(const char *fmt, ...) KV_PRINTF(1, 2);
bool run_failed(void);
/* "" while the run has not failed. */
const char *run_failure(void);

#endif /* TRACE_H */
