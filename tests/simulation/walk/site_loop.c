/* site_loop.c: the event loop, the clocks, and what else a process asks of the
 * system about itself. It takes the place of agent/process/loop.c and
 * agent/cli/switch/freezer.c. */
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "agent/cli/switch/freezer.h"
#include "agent/process/loop.h"
#include "conf/suggest.h"
#include "site_int.h"
#include "store/base/log.h"

/* ---- agent/process/loop.h ---- */

int loop_open(struct loop *l, struct kv_err *err KV_UNUSED)
{
	struct process *p = site_current();

	PRE(p->n_loops < KV_COUNT(p->scheds));
	p->n_loops++;
	p->ran_loop = true;
	*l = (struct loop){.sched = &process_sched(p)->base};
	return KV_OK;
}

int loop_signals(struct loop *l, const int *signums KV_UNUSED,
		 size_t n KV_UNUSED, loop_signal_cb cb, void *ctx,
		 struct kv_err *err KV_UNUSED)
{
	l->on_signal = cb;
	l->ctx = ctx;
	site_current()->signaled = l;
	return KV_OK;
}

uint64_t loop_busy_us(struct sched *s KV_UNUSED)
{
	return 0;
}

void loop_turn(struct loop *l)
{
	PRE(l->sched == &process_sched(site_current())->base);
	process_wait(PROCESS_TURNS_LOOP, 0);
}

void loop_run(struct loop *l)
{
	PRE(l->sched == &process_sched(site_current())->base);
	process_wait(PROCESS_RUNS_LOOP, 0);
}

void loop_close(struct loop *l)
{
	struct process *p = site_current();

	loop_run(l);
	if (p->signaled == l) {
		p->signaled = NULL;
	}
	p->n_loops--;
}

/* ---- agent/cli/switch/freezer.h ---- */

int freezer_poll(struct freezer *f, const char *command,
		 struct kv_err *err KV_UNUSED)
{
	struct site *s = site_current()->machine->site;

	if (f->state == FREEZER_IDLE || f->state == FREEZER_RUNS) {
		bool has_ended =
		    s->freeze == NULL || s->freeze(s->ctx, command);

		f->state = has_ended ? FREEZER_DONE : FREEZER_RUNS;
	}
	return KV_OK;
}

void freezer_end(struct freezer *f)
{
	if (f->state == FREEZER_RUNS) {
		f->state = FREEZER_FAILED;
	}
}

/* ---- time ---- */

WRAPPED(int, clock_gettime, clockid_t clock, struct timespec *t);
int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
	struct process *p = site_current();
	struct sched *s;
	uint64_t ms;

	if (p == NULL) {
		return __real_clock_gettime(clock, t);
	}
	s = &p->scheds[0].base;
	ms = clock == CLOCK_REALTIME ? sched_wall(s) : sched_now(s);
	*t = (struct timespec){.tv_sec = (time_t)(ms / 1000),
			       .tv_nsec = (long)(ms % 1000) * 1000000};
	return 0;
}

/* A sleep may last longer than was asked for. A command that has polled many
 * times does so less often, which saves much of the simulation's time. */
static uint64_t oversleep(struct process *p, uint64_t ms)
{
	p->sleeps++;
	if (ms > 1000) {
		return ms; /* it is no poll */
	}
	return ms * KV_MIN(1 + (p->sleeps - 1) / 4, 10U);
}

WRAPPED(int, nanosleep, const struct timespec *t, struct timespec *left);
int __wrap_nanosleep(const struct timespec *t, struct timespec *left)
{
	struct process *p = site_current();
	uint64_t ms =
	    (uint64_t)t->tv_sec * 1000 + (uint64_t)t->tv_nsec / 1000000;

	if (p == NULL) {
		return __real_nanosleep(t, left);
	}
	process_wait(PROCESS_SLEEPS,
		     site_now(p->machine->site) + oversleep(p, ms));
	return 0;
}

/* `run` waits this way for a state file that is in use. */
WRAPPED(int, sigtimedwait, const sigset_t *set, siginfo_t *info,
	const struct timespec *t);
int __wrap_sigtimedwait(const sigset_t *set KV_UNUSED,
			siginfo_t *info KV_UNUSED, const struct timespec *t)
{
	(void)__wrap_nanosleep(t, NULL);
	return -1;
}

/* ---- who it is ---- */

WRAPPED(int, gethostname, char *name, size_t cap);
int __wrap_gethostname(char *name, size_t cap)
{
	if (site_current() == NULL) {
		return __real_gethostname(name, cap);
	}
	(void)snprintf(name, cap, "%s", site_current()->machine->name);
	return 0;
}

WRAPPED(pid_t, getpid, void);
pid_t __wrap_getpid(void)
{
	return site_current() == NULL ? __real_getpid()
				      : (pid_t)site_current()->pid;
}

WRAPPED(bool, point_reach, const char *name);
bool __wrap_point_reach(const char *name)
{
	const struct process *p = site_current();
	const struct site *s = p == NULL ? NULL : p->machine->site;

	return s != NULL && s->reached != NULL && s->reached(s->ctx, name);
}

/* ---- settings of a process, which would apply to all of them here ---- */

WRAPPED(int, sigaction, int signum, const struct sigaction *action,
	struct sigaction *before);
int __wrap_sigaction(int signum, const struct sigaction *action,
		     struct sigaction *before)
{
	return __real_sigaction(signum, site_current() == NULL ? action : NULL,
				before);
}

WRAPPED(bool, is_interrupted, void);
bool __wrap_is_interrupted(void)
{
	return site_current()->is_interrupted;
}

WRAPPED(int, sigprocmask, int how, const sigset_t *set, sigset_t *before);
int __wrap_sigprocmask(int how, const sigset_t *set, sigset_t *before)
{
	struct process *p = site_current();

	if (p != NULL && p->has_blocked_hangup && how == SIG_UNBLOCK &&
	    sigismember(set, SIGHUP) == 1) {
		p->has_blocked_hangup = false;
		process_signal(p, SIGHUP);
	}
	return __real_sigprocmask(how, p == NULL ? set : NULL, before);
}

WRAPPED(void, log_set_level, enum log_level level);
void __wrap_log_set_level(enum log_level level)
{
	if (site_current() == NULL) {
		__real_log_set_level(level);
	}
}

/* Messages therefore suggest commands without -c; site_spawn adds it. */
WRAPPED(void, suggest_set, const struct suggest_agent *agent);
void __wrap_suggest_set(const struct suggest_agent *agent KV_UNUSED)
{
}

WRAPPED(void, suggest_set_files, const char *conf, const char *state);
void __wrap_suggest_set_files(const char *conf KV_UNUSED,
			      const char *state KV_UNUSED)
{
}
