/* site.h: two stores and up to three machines, on which the real command line
 * runs: `kvmirror run`, `cutover`, `failover`, `ctl`, `status`.
 *
 *   site_spawn(machine, "cutover app") --> cli_main() on a stack of its own
 *
 * All of agent/, state/ and conf/ is the real code. Only what it asks of the
 * operating system is simulated:
 *
 *   site.c        processes: who runs next; signals, kills and exits
 *   site_stack.c  the stack of a process, so that it can wait
 *   site_loop.c   the event loop, the clocks and the host's name
 *   site_files.c  the configuration, the state file and the standard streams
 *   site_http.c   the admin socket, between the API and its client
 */
#ifndef SITE_H
#define SITE_H

#include "../fake_store.h"
#include "../trace.h"

#define SITE_MACHINES 3
#define SITE_PROCESSES 12
#define SITE_ARGS 24
#define SITE_PATH_MAX 48
#define SITE_FOREVER UINT64_MAX

/* The worlds: fake://east:1, fake://west:1, all files of `sqlite:`, what a
 * stray server of east or west has, and all logs of deleted values. */
enum site_world {
	SITE_EAST,
	SITE_WEST,
	SITE_DISK,
	SITE_STRAY,
	SITE_LOG,
	SITE_WORLDS
};

struct listener;
struct loop;
struct site_stack;
struct state;
struct web_request;

struct machine {
	struct site *site;
	char name[2];
	char conf_path[SITE_PATH_MAX], state_path[SITE_PATH_MAX];
	char socket_path[SITE_PATH_MAX];
	/* The text of the configuration file; see machine_write_conf. */
	struct slice conf;
	/* The state file while nobody has it open; empty: there is none. */
	struct slice state;
	struct process *holder; /* has the state file open to write, or NULL */
	struct listener *listener;		 /* the admin socket, or NULL */
	uint64_t links_cut_until_ms[SIM_WORLDS]; /* by site_world */
	uint64_t disk_full_until_ms;		 /* see walk_faults.c */
	int64_t clock_ahead_ms; /* applies to processes that start later */
};

enum process_wait {
	PROCESS_READY,
	PROCESS_SLEEPS,	    /* until wake_ms */
	PROCESS_TURNS_LOOP, /* until its loop has run one thing */
	PROCESS_RUNS_LOOP,  /* until its loop has nothing left to run */
	PROCESS_ENDED
};

/* The exit code of a process that was killed. */
#define PROCESS_KILLED 137

/* It stays valid until site_close. */
struct process {
	struct machine *machine;
	char *argv[SITE_ARGS];
	int argc;
	unsigned pid;
	uint64_t started_ms;
	enum process_wait wait;
	uint64_t wake_ms;
	uint64_t frozen_until_ms; /* it runs nothing until then */
	int code;		  /* once it has ended */
	char *output;		  /* of both streams, with a NUL at the end */
	size_t output_n, output_cap;
	bool has_posted; /* it has sent a command to an agent */
	bool ran_loop;	 /* it has had an event loop, as an agent has */
	bool is_ready;	 /* an agent that has told commands where it listens */
	bool has_terminal; /* set it before the process runs */
	/* Ctrl-C, for a command that waits for a switch at an agent. */
	bool is_interrupted;

	/* Private. */
	struct sim_mem mem;
	unsigned sleeps; /* so far */
	struct site_stack *stack;
	/* A command may run a second loop while its first one waits. */
	struct sim_sched scheds[2];
	size_t n_loops;
	struct loop *signaled; /* the loop that handles signals, or NULL */
	struct sim_event signal;
	int signum;
	bool has_blocked_hangup; /* SIGHUP came before it had a handler */
	struct state *states[2]; /* that it has open, or NULL */
	struct state *held;	 /* the one of them that is the file, or NULL */
};

struct site {
	struct sim_sched clock; /* and the events of the servers */
	struct sim_rand rand;
	struct region region;
	struct sim_mem mem; /* for what no process allocates */
	struct fake_world worlds[SITE_WORLDS];
	struct machine machines[SITE_MACHINES];
	struct process *running[SITE_PROCESSES];
	size_t n_running;
	unsigned last_pid;
	struct machine **machine_of; /* by pid, also of ended processes */
	size_t cap_machine_of;
	struct slice fresh_state; /* a state file without routes */

	/* Each may be NULL. */
	/* A process has reached a point of store/base/point.h. True: it fails
	 * there. */
	bool (*reached)(void *ctx, const char *point);
	/* Polls the command of `cutover --freeze`. True: it has ended. */
	bool (*freeze)(void *ctx, const char *command);
	void *ctx;
};

/* Makes empty stores like etcd, without faults, and machines without files.
 * `s` must be zero, apart from the functions and `ctx`. Only one site may be
 * open at a time. */
void site_open(struct site *s, uint64_t seed, struct fake_counts *counts);
/* Kills all processes, and frees everything. */
void site_close(struct site *s);

static inline uint64_t site_now(const struct site *s)
{
	return s->clock.now_ms;
}

/* Starts `kvmirror` with these words, which blanks separate. It adds the option
 * that selects the machine's configuration or agent. `status ... -c` reads the
 * state file. */
struct process *site_spawn(struct machine *m, const char *fmt, ...)
    KV_PRINTF(2, 3);

/* Runs one thing of one process or server, or moves the clock to `limit_ms` if
 * nothing is due until then. */
void site_step(struct site *s, uint64_t limit_ms);

/* The process whose code runs now, or NULL. */
struct process *site_current(void);

static inline bool process_has_ended(const struct process *p)
{
	return p == NULL || p->wait == PROCESS_ENDED;
}

/* kill -9. What it had sent to a server may still be done. */
void process_kill(struct process *p);
/* SIGTERM or SIGHUP. */
void process_signal(struct process *p, int signum);

/* Replaces the configuration file by its `state` and this text. */
void machine_write_conf(struct machine *m, const char *text);
/* The state file as it is now, in the site's region; empty: there is none. */
struct slice machine_copy_state(struct machine *m);
/* The machine does not reach that world until then. */
void machine_cut_link(struct machine *m, enum site_world world,
		      uint64_t until_ms);
/* What the machine's wall clock shows. */
uint64_t machine_wall_ms(const struct machine *m);

#endif /* SITE_H */
