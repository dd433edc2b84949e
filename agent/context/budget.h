/* budget.h: limits how many bytes, or keys, pass in a second. It is a token
 * bucket that holds those of one second at most.
 *
 *   budget_take --enough--> true: go on
 *        `--too few--> wait in line --first come, first served--> turn->go
 *
 * Something larger than the bucket passes when the bucket is full. The bucket
 * is then in debt, and whoever comes next waits until the debt is paid off. A
 * zero-filled budget has no limit.
 *
 * Below, "bytes" stands for whatever the budget counts.
 */
#ifndef KV_BUDGET_H
#define KV_BUDGET_H

#include "conf/conf.h"
#include "store/base/sched.h"

/* One who takes bytes. Zero-fill it and set `go` before the first budget_take.
 */
struct budget_turn {
	struct list link;
	size_t bytes;
	bool waiting;
	/* It joins the line right behind the first one. If it went before that
	 * one too, the others might never get their turn. */
	bool urgent;
	/* Called when the bytes are taken, if budget_take returned false. */
	void (*go)(struct budget_turn *turn);
};

/* Measures for how long anybody has waited for one of several budgets. */
struct budget_clock {
	unsigned waiting;  /* budgets that are awaited now */
	uint64_t since_ms; /* since when, if there is one */
	uint64_t total_ms; /* before that */
};

struct budget {
	struct sched *sched;
	struct budget_clock *clock; /* or NULL */
	uint64_t rate;		    /* bytes a second; 0: no limit */
	int64_t credit; /* in thousandths of a byte; below 0: a debt */
	uint64_t at_ms; /* when `credit` was brought up to date */
	struct list line;
	struct sched_timer timer;
};

/* Starts with a full bucket. `rate` is at most CONF_MAX_BYTES_MAX. `clock` may
 * be NULL. */
void budget_init(struct budget *b, struct sched *sched,
		 struct budget_clock *clock, uint64_t rate);
/* Stops the timer. Nobody may be waiting any more. */
void budget_clear(struct budget *b);

/* Changes the rate, also for those who wait. */
void budget_set(struct budget *b, uint64_t rate);

/* Takes `bytes`. False: not yet; turn->go is called when they are taken. */
bool budget_take(struct budget *b, struct budget_turn *turn,
		 size_t bytes) KV_MUSTCHECK;
/* Takes as many of `bytes` as nobody else is waiting for, and returns how many.
 */
size_t budget_take_spare(struct budget *b, size_t bytes) KV_MUSTCHECK;
/* Takes the turn out of the line. Does nothing if it does not wait. */
void budget_leave(struct budget *b, struct budget_turn *turn);
/* Corrects an estimate: `taken` bytes were taken, and `used` bytes passed. */
void budget_correct(struct budget *b, size_t taken, size_t used);

/* How many of `bytes` can pass at once without a debt. */
size_t budget_most(const struct budget *b, size_t bytes);
uint64_t budget_waited_ms(const struct budget_clock *c, uint64_t now_ms);
/* Does anybody wait? */
bool budget_is_awaited(const struct budget *b);

#endif /* KV_BUDGET_H */
