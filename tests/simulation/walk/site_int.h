/* site_int.h: what the files of a site share. */
#ifndef SITE_INT_H
#define SITE_INT_H

#include "site.h"

/* Declares what the linker's --wrap needs for one function. */
#define WRAPPED(type, name, ...)         \
	type __real_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

/* ---- site.c ---- */

/* Lets others run until the current process has what it waits for. */
void process_wait(enum process_wait wait, uint64_t wake_ms);
/* The scheduler of its innermost loop, which must exist. */
struct sim_sched *process_sched(struct process *p);

/* ---- site_stack.c ---- */

/* A stack on which `run` starts at the first stack_enter. It ends by calling
 * stack_leave, and is then closed. */
struct site_stack *stack_open(void (*run)(void));
/* Runs the stack until it calls stack_leave. */
void stack_enter(struct site_stack *s);
void stack_leave(struct site_stack *s);
/* Gives it up, wherever it has left. */
void stack_close(struct site_stack *s);

/* ---- site_files.c ---- */

void files_open(struct site *s);
void files_close(void);
/* Closes what a killed process had open. */
void files_drop(struct process *p);

/* ---- site_http.c ---- */

/* Breaks the connections of a killed process. */
void http_drop(struct process *p);

#endif /* SITE_INT_H */
