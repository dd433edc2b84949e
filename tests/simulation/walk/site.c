/* site.c: the processes of a site, and which of them runs next.
 *
 * A process runs its own code on its stack until it waits. While it waits in an
 * event loop, the callbacks of that loop run one at a time, on the caller's
 * stack. Each process allocates from a memory of its own, which a kill frees as
 * a whole.
 */
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/cli/cli.h"
#include "agent/process/loop.h"
#include "agent/report/json.h"
#include "site_int.h"

#define LINE_MAX_BYTES 512

static struct process *current;

struct process *site_current(void)
{
	return current;
}

struct sim_sched *process_sched(struct process *p)
{
	PRE(p->n_loops > 0);
	return &p->scheds[p->n_loops - 1];
}

/* What runs from now on belongs to `p`. NULL: to no process. */
static void act_as(struct site *s, struct process *p)
{
	current = p;
	sim_mem_apart(p == NULL ? &s->mem : &p->mem, false);
}

/* The schedulers of all processes show the same time. */
static void set_clocks(struct site *s, uint64_t now_ms)
{
	s->clock.now_ms = now_ms;
	for (size_t i = 0; i < s->n_running; i++) {
		s->running[i]->scheds[0].now_ms = now_ms;
		s->running[i]->scheds[1].now_ms = now_ms;
	}
}

/* ---- the life of a process ---- */

void process_wait(enum process_wait wait, uint64_t wake_ms)
{
	current->wait = wait;
	current->wake_ms = wake_ms;
	stack_leave(current->stack);
}

static void process_main(void)
{
	struct process *p = current;
	const struct store_ops file_ops = fake_file_ops();
	struct store_registry registry = {0};
	char *argv[SITE_ARGS]; /* getopt reorders it */
	int status = store_register(&registry, &fake_store_ops, NULL);

	POST(status == KV_OK);
	status = store_register(&registry, &file_ops, NULL);
	POST(status == KV_OK);
	memcpy(argv, p->argv, sizeof argv);
	p->code = cli_main(&registry, p->argc, argv);
	store_registry_free(&registry);
	process_wait(PROCESS_ENDED, 0);
}

static void add_word(struct process *p, const char *word)
{
	struct slice copy =
	    region_dup(&p->machine->site->region, slice_str(word));

	PRE(p->argc + 1 < SITE_ARGS);
	p->argv[p->argc++] = (char *)copy.p;
}

static void set_words(struct process *p, char *line)
{
	char url[SITE_PATH_MAX + 8], *rest = NULL;

	add_word(p, "kvmirror");
	for (char *word = strtok_r(line, " ", &rest); word != NULL;
	     word = strtok_r(NULL, " ", &rest)) {
		add_word(p, word);
	}
	PRE(p->argc > 1);
	/* With -c, `status` reads the state file instead of asking the agent.
	 */
	if (strcmp(p->argv[p->argc - 1], "-c") == 0) {
		add_word(p, p->machine->conf_path);
	} else if (strcmp(p->argv[1], "status") == 0) {
		(void)snprintf(url, sizeof url, "unix:%s",
			       p->machine->socket_path);
		add_word(p, "--admin");
		add_word(p, url);
	} else if (strcmp(p->argv[1], "sync") != 0) {
		add_word(p, "-c");
		add_word(p, p->machine->conf_path);
	}
}

static void init_sched(struct process *p, struct sim_sched *sched)
{
	struct site *s = p->machine->site;

	sim_sched_init(sched, sim_next(&s->rand));
	sched->hurry = 0;
	sched->fifo = s->clock.fifo;
	sched->now_ms = site_now(s);
	sched->wall_base_ms = machine_wall_ms(p->machine) - site_now(s);
	sched->client = p->pid;
	sched->links_cut_until_ms = p->machine->links_cut_until_ms;
	memcpy(sched->worlds, s->clock.worlds, sizeof sched->worlds);
}

struct process *site_spawn(struct machine *m, const char *fmt, ...)
{
	struct site *s = m->site;
	struct process *p = region_alloc(&s->region, sizeof *p);
	char line[LINE_MAX_BYTES];
	va_list args;

	PRE(current == NULL && s->n_running < SITE_PROCESSES);
	va_start(args, fmt);
	(void)vsnprintf(line, sizeof line, fmt, args);
	va_end(args);
	p->machine = m;
	p->pid = ++s->last_pid;
	region_grow(&s->region, (void **)&s->machine_of, &s->cap_machine_of,
		    p->pid + 1, sizeof(struct machine *));
	s->machine_of[p->pid] = m;
	p->started_ms = site_now(s);
	p->output = region_alloc(&s->region, 1);
	trace("%s/%u$ kvmirror %s", m->name, p->pid, line);
	set_words(p, line);
	init_sched(p, &p->scheds[0]);
	init_sched(p, &p->scheds[1]);
	list_init(&p->signal.link);
	list_init(&p->mem.blocks);
	p->stack = stack_open(process_main);
	s->running[s->n_running++] = p;
	return p;
}

/* Frees what the process has left, and takes it off the list. */
static void bury(struct process *p)
{
	struct site *s = p->machine->site;
	size_t i = 0;

	for (size_t w = 0; w < SITE_WORLDS; w++) {
		fake_stores_forget(&s->worlds[w], &p->scheds[0]);
		fake_stores_forget(&s->worlds[w], &p->scheds[1]);
	}
	http_drop(p);
	files_drop(p);
	stack_close(p->stack);
	sim_mem_drop(&p->mem);
	p->wait = PROCESS_ENDED;
	while (s->running[i] != p) {
		i++;
	}
	s->running[i] = s->running[--s->n_running];
}

static void exited(struct process *p)
{
	/* The JSON of `status` would fill the trace. */
	trace("%s/%u: exits with %d\n%s", p->machine->name, p->pid, p->code,
	      p->output[0] == '{' ? "" : p->output);
	if (p->mem.n > 0 || p->n_loops > 0) {
		run_fail("`%s` has left %zu blocks of memory", p->argv[1],
			 p->mem.n);
	}
	bury(p);
}

void process_kill(struct process *p)
{
	PRE(current == NULL && !process_has_ended(p));
	trace("%s/%u: is killed", p->machine->name, p->pid);
	p->code = PROCESS_KILLED;
	bury(p);
}

static void signal_fire(struct sim_event *e)
{
	struct process *p = kv_container_of(e, struct process, signal);

	p->signaled->on_signal(p->signaled->ctx, p->signum);
}

void process_signal(struct process *p, int signum)
{
	PRE(signum == SIGTERM || signum == SIGHUP);
	trace("%s/%u: gets %s", p->machine->name, p->pid,
	      signum == SIGTERM ? "SIGTERM" : "SIGHUP");
	if (p->signum == SIGTERM) {
		return; /* a second one would end the simulation itself */
	}
	if (p->signaled != NULL) {
		p->signum = signum;
		p->signal.fire = signal_fire;
		p->signal.what = "signal";
		sim_event_stop(&p->signal);
		sim_event_start(&p->scheds[0], &p->signal, true, 0);
	} else if (signum == SIGTERM) {
		process_kill(p);
	} else {
		p->has_blocked_hangup = true;
	}
}

/* ---- who runs next ---- */

static bool is_in_loop(const struct process *p)
{
	return p->wait == PROCESS_TURNS_LOOP || p->wait == PROCESS_RUNS_LOOP;
}

/* When the process can run something. */
static uint64_t due_of(struct process *p)
{
	uint64_t due = site_now(p->machine->site), first;

	if (p->wait == PROCESS_SLEEPS) {
		due = KV_MAX(due, p->wake_ms);
	} else if (is_in_loop(p) &&
		   sim_sched_next_due(process_sched(p), &first)) {
		due = first;
	}
	return KV_MAX(due, p->frozen_until_ms);
}

static void run_process(struct site *s, struct process *p)
{
	act_as(s, p);
	if (!is_in_loop(p) || !sim_sched_step(process_sched(p))) {
		stack_enter(p->stack);
	} else if (p->wait == PROCESS_TURNS_LOOP) {
		p->wait = PROCESS_READY;
	}
	act_as(s, NULL);
	if (p->wait == PROCESS_ENDED) {
		exited(p);
	}
}

void site_step(struct site *s, uint64_t limit_ms)
{
	struct process *next = NULL;
	uint64_t first, ties = 1;

	if (!sim_sched_next_due(&s->clock, &first)) {
		first = SITE_FOREVER;
	}
	for (size_t i = 0; i < s->n_running; i++) {
		uint64_t due = due_of(s->running[i]);

		if (due < first) {
			first = due;
			next = s->running[i];
			ties = 1;
		} else if (due == first && sim_chance(&s->rand, 1, ++ties)) {
			next = s->running[i];
		}
	}
	if (first > limit_ms) {
		set_clocks(s, KV_MAX(limit_ms, site_now(s)));
		return;
	}
	PRE(first != SITE_FOREVER);
	set_clocks(s, first);
	if (next == NULL) {
		(void)sim_sched_step(&s->clock);
	} else {
		s->clock.steps++;
		run_process(s, next);
	}
}

/* ---- machines ---- */

uint64_t machine_wall_ms(const struct machine *m)
{
	return sched_wall(&m->site->clock.base) + (uint64_t)m->clock_ahead_ms;
}

void machine_cut_link(struct machine *m, enum site_world world,
		      uint64_t until_ms)
{
	struct site *s = m->site;

	m->links_cut_until_ms[world] = until_ms;
	for (size_t i = 0; i < s->n_running; i++) {
		struct process *p = s->running[i];

		if (p->machine == m) {
			fake_stores_cut(&s->worlds[world], &p->scheds[0]);
			fake_stores_cut(&s->worlds[world], &p->scheds[1]);
		}
	}
}

/* The files are in a folder that does not exist, so that a call which is not
 * simulated can create nothing. */
static void init_machine(struct site *s, struct machine *m, char name)
{
	m->site = s;
	m->name[0] = name;
	(void)snprintf(m->conf_path, SITE_PATH_MAX, "/nonexistent/%c.yaml",
		       name);
	(void)snprintf(m->state_path, SITE_PATH_MAX, "/nonexistent/%c.db",
		       name);
	(void)snprintf(m->socket_path, SITE_PATH_MAX, "/nonexistent/%c.sock",
		       name);
}

/* ---- the site ---- */

static void init_world(struct site *s, enum site_world i, uint64_t seed)
{
	static const char *const names[] = {"east", "west", "disk", "stray",
					    "log"};
	struct fake_world *w = &s->worlds[i];

	fake_world_init(w, names[i], &s->clock, &s->region);
	sim_rand_init(&w->rand, seed, 10 + (uint64_t)i);
	/* As at real servers, a client that reaches another store under the
	 * same name cannot renew a lease there by chance. */
	w->leases_after = 1000000 * (uint64_t)i;
	w->kind =
	    (struct fake_kind){.caps = {.atomic = true,
					.told_deletes = true,
					.resumable = true,
					.sorted_keys = true,
					.leases = i != SITE_DISK,
					.max_ops = i == SITE_DISK ? 1000 : 128,
					.max_bytes = 1 << 20,
					.max_value = 1 << 19,
					.scan_page = 500},
			       .at = true,
			       .tells_left = true,
			       .has_prefixes = true,
			       .latency = 2};
	s->clock.worlds[i] = w;
}

void site_open(struct site *s, uint64_t seed, struct fake_counts *counts)
{
	sim_mem_init(&s->mem, false);
	json_use_kv_malloc();
	sim_sched_init(&s->clock, seed);
	s->clock.hurry = 0;
	s->clock.fifo = true;
	sim_rand_init(&s->rand, seed, 3);
	for (enum site_world i = 0; i < SITE_WORLDS; i++) {
		init_world(s, i, seed);
		s->worlds[i].counts = counts;
	}
	for (size_t i = 0; i < SITE_MACHINES; i++) {
		init_machine(s, &s->machines[i], (char)('a' + i));
	}
	files_open(s);
	trace_set_clock(&s->clock);
}

void site_close(struct site *s)
{
	for (size_t i = 0; i < SITE_WORLDS; i++) {
		s->worlds[i].applied = NULL;
	}
	while (s->n_running > 0) {
		bury(s->running[0]);
	}
	trace_set_clock(NULL);
	files_close();
	sim_mem_drop(&s->mem);
	kv_mem_set_hooks(NULL);
	region_free(&s->region);
}
