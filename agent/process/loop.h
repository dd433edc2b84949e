/* loop.h: the event loop of the program, with its scheduler and signals. */
#ifndef KV_LOOP_H
#define KV_LOOP_H

#include <uv.h>

#include "store/base/sched.h"
#include "store/base/status.h"

#define LOOP_SIGNALS_MAX 4

struct loop;
typedef void (*loop_signal_cb)(void *ctx, int signum);

struct loop {
	uv_loop_t uv;
	uint64_t opened_ns; /* uv_hrtime() */
	struct sched *sched;
	uv_signal_t signals[LOOP_SIGNALS_MAX];
	size_t n_signals;
	loop_signal_cb on_signal;
	void *ctx;
};

/* On success end it with loop_close. KV_NO_MEMORY: no file descriptors are
 * left. */
int loop_open(struct loop *l, struct kv_err *err) KV_MUSTCHECK;

/* From now on calls `cb` on the loop when one of these signals comes. Call it
 * once, with at most LOOP_SIGNALS_MAX signals. Waiting for signals alone does
 * not keep loop_run from returning. */
int loop_signals(struct loop *l, const int *signums, size_t n,
		 loop_signal_cb cb, void *ctx, struct kv_err *err) KV_MUSTCHECK;

/* For how long the loop of this scheduler has been at work since it was opened,
 * in microseconds. The time in which it waits for events does not count. 0 for
 * a scheduler without an event loop. */
uint64_t loop_busy_us(struct sched *s);

/* Waits for an event, and handles it. */
void loop_turn(struct loop *l);

/* Runs the loop until nothing is open but the signals. */
void loop_run(struct loop *l);

/* Runs the loop to its end, then frees what it holds. */
void loop_close(struct loop *l);

#endif /* KV_LOOP_H */
