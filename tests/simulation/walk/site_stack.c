/* site_stack.c: a stack for each simulated process. The commands are written to
 * wait, and on a stack of their own they can do that without a thread. */
#include <stdlib.h>
#include <ucontext.h>

#include "site_int.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define __sanitizer_start_switch_fiber(frames, bottom, size) ((void)(frames))
#define __sanitizer_finish_switch_fiber(frames, bottom, size) ((void)(frames))
#define __asan_unpoison_memory_region(p, size) ((void)0)
#endif

#define STACK_BYTES ((size_t)512 * 1024)

struct site_stack {
	ucontext_t inside, outside;
	void (*run)(void);
	bool has_started, is_closing;
	/* For the address sanitizer, which must know of each switch. */
	const void *outside_bottom;
	size_t outside_bytes;
	struct site_stack *next_spare;
	alignas(16) char bytes[STACK_BYTES];
};

static struct site_stack *spare;
static struct site_stack *entered;

static void start(void)
{
	struct site_stack *s = entered;

	__sanitizer_finish_switch_fiber(NULL, &s->outside_bottom,
					&s->outside_bytes);
	s->has_started = true;
	s->run();
	abort();
}

static void prepare_context(struct site_stack *s)
{
	if (getcontext(&s->inside) != 0) {
		abort();
	}
	s->inside.uc_stack.ss_sp = s->bytes;
	s->inside.uc_stack.ss_size = STACK_BYTES;
	s->inside.uc_link = NULL;
	makecontext(&s->inside, start, 0);
}

struct site_stack *stack_open(void (*run)(void))
{
	struct site_stack *s = spare;

	if (s != NULL) {
		spare = s->next_spare;
	} else {
		s = malloc(sizeof *s);
	}
	if (s == NULL) {
		abort();
	}
	s->run = run;
	s->has_started = false;
	s->is_closing = false;
	prepare_context(s);
	return s;
}

/* Saves the registers in `from`, and continues at `to`. Unlike swapcontext, the
 * address sanitizer does not intercept these calls. */
static void jump(ucontext_t *from, const ucontext_t *to)
{
	volatile bool is_back = false;

	(void)getcontext(from);
	if (!is_back) {
		is_back = true;
		(void)setcontext(to);
	}
}

void stack_enter(struct site_stack *s)
{
	void *frames = NULL;

	PRE(entered == NULL);
	entered = s;
	__sanitizer_start_switch_fiber(&frames, s->bytes, STACK_BYTES);
	jump(&s->outside, &s->inside);
	__sanitizer_finish_switch_fiber(frames, NULL, NULL);
	entered = NULL;
}

void stack_leave(struct site_stack *s)
{
	void *frames = NULL;

	PRE(entered == s);
	__sanitizer_start_switch_fiber(&frames, s->outside_bottom,
				       s->outside_bytes);
	jump(&s->inside, &s->outside);
	__sanitizer_finish_switch_fiber(frames, &s->outside_bottom,
					&s->outside_bytes);
	if (s->is_closing) {
		/* NULL lets the sanitizer free its frames of this stack. */
		__sanitizer_start_switch_fiber(NULL, s->outside_bottom,
					       s->outside_bytes);
		(void)setcontext(&entered->outside);
	}
}

void stack_close(struct site_stack *s)
{
	if (s->has_started) {
		s->is_closing = true;
		stack_enter(s);
	}
	__asan_unpoison_memory_region(s->bytes, STACK_BYTES);
	s->next_spare = spare;
	spare = s;
}
