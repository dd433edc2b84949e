/* names.c: the host names of this process, with their last answers and
 * the lookups that are under way.
 *
 * The table belongs to the process: it outlives every store and loop, and so
 * may a thread. Therefore its memory comes from libc, and not from kv_malloc,
 * whose allocator may be replaced meanwhile.
 */
#include "store/net/names.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <uv.h>

/* Beyond this number, the names that were not asked for longest are dropped. */
#define NAMES_KEPT 4096

struct name {
	struct list link;
	struct addresses last_answer;
	struct addresses silent; /* at most one */
	bool under_way; /* a thread looks it up, and uses this struct */
	uint64_t began_ms;
	struct list waiters;
	char host[];
};

/* Protects the table, its names, and their waiters. */
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct list table = {&table, &table}; /* last asked for first */
static size_t n_names;

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

/* The last answer, beginning after its silent address. */
static struct addresses in_order(const struct name *name)
{
	const struct addresses *known = &name->last_answer;
	struct addresses ordered = *known;
	size_t first = 0;

	for (size_t i = 0; i < known->n; i++) {
		if (addresses_have(&name->silent, &known->all[i])) {
			first = i + 1;
		}
	}
	for (size_t i = 0; i < known->n; i++) {
		ordered.all[i] = known->all[(first + i) % known->n];
	}
	return ordered;
}

static void end_wait(struct name_waiter *w, int error)
{
	list_remove(&w->link);
	w->error = error;
	w->addresses = in_order(w->name);
	w->name = NULL;
}

/* "No such name" and "no address" are answers, too. The name's former address
 * may belong to another server by now, as that of a deleted pod soon does. */
static bool is_answer(int error)
{
	return error == 0 || error == UV_EAI_NONAME || error == UV_EAI_NODATA;
}

static void *look_up(void *arg)
{
	struct name *name = arg;
	struct addresses found;
	struct list *l;
	int error;

	(void)pthread_setname_np(pthread_self(), "lookup");
	error = addresses_look_up(name->host, &found);

	(void)pthread_mutex_lock(&lock);
	if (is_answer(error)) {
		name->last_answer = found;
	}
	while ((l = list_first(&name->waiters)) != NULL) {
		struct name_waiter *w =
		    kv_container_of(l, struct name_waiter, link);

		end_wait(w, error);
		mailbox_send(w->mailbox, &w->link);
	}
	name->under_way = false;
	(void)pthread_mutex_unlock(&lock);
	return NULL;
}

/* The thread must not receive the program's signals. */
static bool start_lookup(struct name *name)
{
	sigset_t all, before;
	pthread_t thread;

	(void)sigfillset(&all);
	(void)pthread_sigmask(SIG_SETMASK, &all, &before);
	name->under_way = pthread_create(&thread, NULL, look_up, name) == 0;
	(void)pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (name->under_way) {
		(void)pthread_detach(thread);
		name->began_ms = now_ms();
	}
	return name->under_way;
}

static void make_room(void)
{
	struct list *l = table.prev;

	while (n_names >= NAMES_KEPT && l != &table) {
		struct name *name = kv_container_of(l, struct name, link);

		l = l->prev;
		if (!name->under_way) {
			list_remove(&name->link);
			n_names--;
			free(name);
		}
	}
}

/* Finds or adds a name, and puts it first. NULL: memory is out. */
static struct name *name_of(const char *host)
{
	size_t size = strlen(host) + 1;
	struct name *name;

	for (struct list *l = table.next; l != &table; l = l->next) {
		name = kv_container_of(l, struct name, link);
		if (strcasecmp(name->host, host) == 0) {
			list_remove(l);
			list_push_front(&table, l);
			return name;
		}
	}
	make_room();
	name = calloc(1, sizeof *name + size);
	if (name == NULL) {
		return NULL;
	}
	memcpy(name->host, host, size);
	list_init(&name->waiters);
	list_init(&name->link);
	list_push_front(&table, &name->link);
	n_names++;
	return name;
}

bool names_ask(const char *host, struct name_waiter *w,
	       struct name_state *state)
{
	struct name *name;
	bool asked;

	(void)pthread_mutex_lock(&lock);
	name = name_of(host);
	asked = name != NULL && (name->under_way || start_lookup(name));
	if (asked) {
		w->name = name;
		list_init(&w->link);
		list_push_back(&name->waiters, &w->link);
		state->has_answer = name->last_answer.n > 0;
		state->waited_ms = now_ms() - name->began_ms;
	}
	(void)pthread_mutex_unlock(&lock);
	return asked;
}

void names_note_silent(const char *host, const union address *silent)
{
	struct name *name;

	(void)pthread_mutex_lock(&lock);
	name = name_of(host);
	if (name != NULL) {
		name->silent.n = 1;
		name->silent.all[0] = *silent;
	}
	(void)pthread_mutex_unlock(&lock);
}

void names_leave(struct name_waiter *w)
{
	(void)pthread_mutex_lock(&lock);
	if (w->name != NULL) {
		end_wait(w, UV_ETIMEDOUT);
	}
	(void)pthread_mutex_unlock(&lock);
}
