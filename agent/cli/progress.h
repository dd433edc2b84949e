/* progress.h: the last line of the terminal, which shows what the program is
 * doing at the moment. Log lines and finished sentences appear above it. */
#ifndef KV_PROGRESS_H
#define KV_PROGRESS_H

#include "store/base/sched.h"

/* Begins a line with an error. If such a line is too long for the terminal, it
 * is also printed once in full, because it ends with the advice. */
#define PROGRESS_WAITING "Waiting: "
#define PROGRESS_TEXT_MAX 512

struct progress {
	struct sched *sched;
	struct sched_timer timer;
	/* Writes the line into `buf`. False: there is nothing to show. */
	bool (*text)(void *ctx, char *buf, size_t cap);
	void *ctx;
	bool running;
	uint64_t began_ms;
	char
	    explained[PROGRESS_TEXT_MAX]; /* the error printed in full, or "" */
	bool shown;			  /* the line is on the terminal */
};

/* Is standard error a terminal? Otherwise nothing is shown. */
bool progress_has_terminal(void);

/* Calls `text` twice a second and draws the line on standard error. Does
 * nothing without a terminal. Call progress_stop before `ctx` or the scheduler
 * goes. */
void progress_start(struct progress *p, struct sched *sched,
		    bool (*text)(void *ctx, char *buf, size_t cap), void *ctx);
/* Draws the line now. A command without a loop sets `text` and `ctx`, and calls
 * this in place of progress_start. */
void progress_draw(struct progress *p);
/* The time since progress_start. */
uint64_t progress_age_ms(const struct progress *p);
/* Prints a line that stays. It may be called at any time, also without
 * progress_start. Bytes that do not print become blanks. */
void progress_say(struct progress *p, const char *text);
/* The same for a caller that does not know whether a line is shown. */
void progress_say_above(const char *text);
/* Removes the line until the next half second. Call it before something is
 * written to standard output, which may be the same terminal. */
void progress_hide(struct progress *p);
/* Removes the line and stops the timer. It may be called again, and also when
 * progress_start was not. */
void progress_stop(struct progress *p);

/* Cuts a text to so many columns. The last one becomes a dot if it was cut. */
void progress_fit(char *text, size_t columns);

#endif /* KV_PROGRESS_H */
