/* suite.c: sets up the stores and routes for the scenarios of a pair, waits for
 * conditions, and compares both ends. */
#include "tests/pairs/suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILL = 100 };

/* ---- stores and routes ----------------------------------------------------*/

void suite_open(struct suite *s, enum place_kind source, enum place_kind target,
		bool killed)
{
	memset(s, 0, sizeof *s);
	temp_dir(s->dir, "pair");
	s->impatient = killed;
	s->kind[SOURCE] = source;
	s->kind[TARGET] = target;
	s->place[SOURCE] = place_open(source, "source", killed);
	s->place[TARGET] = place_open(target, "target", killed);
}

/* A test that failed leaves its agent behind. */
void suite_close(struct suite *s)
{
	if (s->agent.pid > 0) {
		process_kill(s->agent.pid);
	}
	if (s->line.port > 0) {
		tcp_proxy_end(&s->line);
	}
	place_free(s->place[SOURCE]);
	place_free(s->place[TARGET]);
	temp_remove(s->dir);
}

void suite_lay_line(struct suite *s, enum end far)
{
	PRE(s->line.port == 0);
	s->far = far;
	s->impatient = true;
	tcp_proxy_start(&s->line, place_port(s->place[far]));
}

static const char *impatience(const struct suite *s, enum place_kind kind)
{
	switch (kind) {
	case PLACE_SQLITE:
		return "busy_timeout=500";
	case PLACE_ZK:
		/* A session lives as long as answers on a thin line take. */
		return s->line.port > 0
			   ? "timeout_ms=3000&session_timeout_ms=6000"
			   : "timeout_ms=3000&session_timeout_ms=2000";
	default:
		return "timeout_ms=3000";
	}
}

void suite_uri(struct suite *s, enum end end)
{
	char *uri = s->uri[end];
	size_t n;

	if (s->line.port > 0 && s->far == end) {
		place_uri_by(s->place[end], s->line.port, s->prefix[end], uri);
	} else {
		place_uri(s->place[end], s->prefix[end], uri);
	}
	if (end == TARGET) {
		place_accept_open(s->kind[SOURCE], s->kind[TARGET], uri);
	}
	n = strlen(uri);
	if (s->impatient && s->kind[end] != PLACE_DIR) {
		(void)snprintf(uri + n, PLACE_URI_MAX - n, "%c%s",
			       strchr(uri, '?') == NULL ? '?' : '&',
			       impatience(s, s->kind[end]));
	}
}

void suite_route(struct suite *s)
{
	unsigned n = ++s->routes;

	if (s->agent.pid > 0) {
		process_kill(s->agent.pid);
	}
	(void)snprintf(s->prefix[SOURCE], sizeof s->prefix[SOURCE], "/s%u", n);
	(void)snprintf(s->prefix[TARGET], sizeof s->prefix[TARGET], "/copy/t%u",
		       n);
	suite_uri(s, SOURCE);
	suite_uri(s, TARGET);
	s->agent = (struct program){.path = program_checked(),
				    .source = s->uri[SOURCE],
				    .target = s->uri[TARGET]};
	(void)snprintf(s->agent.state, sizeof s->agent.state, "%.400s/state-%u",
		       s->dir, n);
	(void)snprintf(s->agent.log, sizeof s->agent.log, "%.400s/log-%u",
		       s->dir, n);
	s->log_offset = 0;
}

/* ---- what a person does ---------------------------------------------------*/

static void write_one(struct suite *s, enum end end, const char *name,
		      const char *value)
{
	char key[96];
	struct place_op op = {key, value, value == NULL ? 0 : strlen(value)};

	(void)snprintf(key, sizeof key, "%s%s", s->prefix[end], name);
	place_write(s->place[end], &op, 1);
}

void suite_put(struct suite *s, enum end end, const char *name,
	       const char *value)
{
	write_one(s, end, name, value);
}

void suite_del(struct suite *s, enum end end, const char *name)
{
	write_one(s, end, name, NULL);
}

static void write_range(struct suite *s, enum end end, unsigned from,
			unsigned to, const char *value)
{
	static char keys[FILL][64], values[FILL][64];
	struct place_op ops[FILL];
	size_t n = 0;

	for (unsigned i = from; i <= to; i++) {
		(void)snprintf(keys[n], sizeof keys[n], "%s/k%u",
			       s->prefix[end], i);
		(void)snprintf(values[n], sizeof values[n], "%s-%u",
			       value == NULL ? "" : value, i);
		ops[n].key = keys[n];
		ops[n].value = value == NULL ? NULL : values[n];
		ops[n].n = value == NULL ? 0 : strlen(values[n]);
		n++;
		if (n == FILL || i == to) {
			place_write(s->place[end], ops, n);
			n = 0;
		}
	}
}

void suite_fill(struct suite *s, enum end end, unsigned from, unsigned to,
		const char *value)
{
	write_range(s, end, from, to, value);
}

void suite_clear(struct suite *s, enum end end, unsigned from, unsigned to)
{
	write_range(s, end, from, to, NULL);
}

bool suite_is(struct suite *s, enum end end, const char *name,
	      const char *value)
{
	char key[96];
	size_t n = 0;
	char *found;
	bool is;

	(void)snprintf(key, sizeof key, "%s%s", s->prefix[end], name);
	found = place_get(s->place[end], key, &n);
	is = value == NULL ? found == NULL
			   : found != NULL && n == strlen(value) &&
				 memcmp(found, value, n) == 0;
	free(found);
	return is;
}

static void count_one(void *ctx, const char *name, const char *value, size_t n)
{
	(void)name;
	(void)value;
	(void)n;
	(*(unsigned *)ctx)++;
}

unsigned suite_count(struct suite *s, enum end end)
{
	unsigned n = 0;

	place_each(s->place[end], s->prefix[end], count_one, &n);
	return n;
}

/* ---- the agent ------------------------------------------------------------*/

/* Into an array that ends with NULL. */
static void take_options(const char *more[SUITE_MORE], va_list ap)
{
	size_t n = 0;

	do {
		PRE(n < SUITE_MORE);
		more[n] = va_arg(ap, const char *);
	} while (more[n++] != NULL);
}

void suite_once(struct suite *s, int code, ...)
{
	const char *more[SUITE_MORE];
	va_list ap;
	int found;

	va_start(ap, code);
	take_options(more, ap);
	va_end(ap);
	found = program_once_with(&s->agent, more);
	if (found != code) {
		print_error("sync ended with %d, not with %d\n", found, code);
		suite_fail(s, "one pass", __FILE__, __LINE__);
	}
}

void suite_start(struct suite *s, ...)
{
	const char *more[SUITE_MORE];
	va_list ap;

	va_start(ap, s);
	take_options(more, ap);
	va_end(ap);
	program_follow(&s->agent, more);
}

void suite_follow(struct suite *s, ...)
{
	const char *more[SUITE_MORE];
	va_list ap;

	va_start(ap, s);
	take_options(more, ap);
	va_end(ap);
	program_follow(&s->agent, more);
	AWAIT(s, suite_phase_is(s, "FOLLOWING"));
}

void suite_stop(struct suite *s)
{
	CHECK(s, program_stop(&s->agent) == 0);
}

bool suite_phase_is(struct suite *s, const char *phase)
{
	struct program_status st;

	return program_status(&s->agent, &st) && strcmp(st.phase, phase) == 0;
}

bool suite_held(struct suite *s)
{
	struct program_status st;

	return program_status(&s->agent, &st) &&
	       strcmp(st.phase, "HELD") == 0 && st.held;
}

bool suite_trouble(struct suite *s)
{
	struct program_status st;

	return program_status(&s->agent, &st) &&
	       strcmp(st.phase, "FOLLOWING") != 0 &&
	       strcmp(st.phase, "HELD") != 0;
}

long long suite_conflicts(struct suite *s)
{
	struct program_status st = {.conflicts = -1};

	(void)(program_status(&s->agent, &st) && true);
	return st.conflicts;
}

bool suite_listed(struct suite *s, const char *what, const char *name)
{
	char *text = program_list(&s->agent, what, true);
	char member[128];
	bool is;

	(void)snprintf(member, sizeof member, "\"key\":\"%s\"", name);
	is = strstr(text, member) != NULL;
	free(text);
	return is;
}

void suite_skip_log(struct suite *s)
{
	s->log_offset = program_log_size(&s->agent);
}

bool suite_logged(struct suite *s, const char *text)
{
	return program_logged(&s->agent, s->log_offset, text);
}

/* ---- judging --------------------------------------------------------------*/

struct tree {
	struct leaf {
		char *name;
		char *value;
		size_t n;
	} *leaves;
	size_t n, cap;
	const char *but;
};

static void take_leaf(void *ctx, const char *name, const char *value, size_t n)
{
	struct tree *t = ctx;
	struct leaf *l;

	if (t->but != NULL && strncmp(name, t->but, strlen(t->but)) == 0) {
		return;
	}
	if (t->n == t->cap) {
		t->cap = t->cap == 0 ? 256 : 2 * t->cap;
		t->leaves = realloc(t->leaves, t->cap * sizeof *t->leaves);
		assert_non_null(t->leaves);
	}
	l = &t->leaves[t->n++];
	l->name = strdup(name);
	l->value = malloc(n + 1);
	assert_non_null(l->name);
	assert_non_null(l->value);
	if (n > 0) {
		memcpy(l->value, value, n);
	}
	l->n = n;
}

static int by_name(const void *a, const void *b)
{
	return strcmp(((const struct leaf *)a)->name,
		      ((const struct leaf *)b)->name);
}

static void tree_read(struct suite *s, enum end end, const char *but,
		      struct tree *t)
{
	*t = (struct tree){.but = but};
	place_each(s->place[end], s->prefix[end], take_leaf, t);
	if (t->n > 0) {
		qsort(t->leaves, t->n, sizeof *t->leaves, by_name);
	}
}

static void tree_free(struct tree *t)
{
	for (size_t i = 0; i < t->n; i++) {
		free(t->leaves[i].name);
		free(t->leaves[i].value);
	}
	free(t->leaves);
}

bool suite_same(struct suite *s, const char *but)
{
	struct tree a, b;
	bool same;

	tree_read(s, SOURCE, but, &a);
	tree_read(s, TARGET, but, &b);
	same = a.n == b.n;
	for (size_t i = 0; same && i < a.n; i++) {
		const struct leaf *l = &a.leaves[i], *m = &b.leaves[i];

		same = strcmp(l->name, m->name) == 0 && l->n == m->n &&
		       memcmp(l->value, m->value, l->n) == 0;
	}
	tree_free(&a);
	tree_free(&b);
	return same;
}

void suite_settled(struct suite *s, long long conflicts)
{
	struct program_status st;

	AWAIT(s, suite_same(s, NULL));
	CHECK(s, program_diff(&s->agent, false) == 0);
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.conflicts == conflicts);
	CHECK(s, st.quarantine == 0);
}

void suite_fail(struct suite *s, const char *what, const char *file, int line)
{
	struct program_status st;

	program_tell(&s->agent);
	if (program_status(&s->agent, &st)) {
		print_error("phase %s, keys %lld, conflicts %lld, foreign "
			    "%lld, quarantine %lld%s\n",
			    st.phase, st.keys, st.conflicts, st.foreign,
			    st.quarantine, st.held ? ", held" : "");
	}
	print_error("%s to %s: not so: %s\n", place_name(s->kind[SOURCE]),
		    place_name(s->kind[TARGET]), what);
	_fail(file, line);
	abort();
}

/* A look is a process: the next one comes after a fifth of the time that was
 * waited so far, 20 ms to 250 ms. */
void suite_nap(struct suite *s, unsigned long long end, const char *what,
	       const char *file, int line)
{
	unsigned long long now = process_clock();
	unsigned long long waited;

	if (now > end) {
		print_error("waited in vain\n");
		suite_fail(s, what, file, line);
	}
	if (s->agent.pid > 0) {
		program_alive(&s->agent);
	}
	waited = now + AWAIT_MS - end;
	for (unsigned long long i = 0; i < 25 && i < 2 + waited / 50; i++) {
		process_nap();
	}
}

/* ---- which pairs ----------------------------------------------------------*/

bool when_source_tells_past(const struct suite *s)
{
	return place_tells_past(s->kind[SOURCE]);
}

bool when_source_is_server(const struct suite *s)
{
	return place_has_server(s->kind[SOURCE]);
}

bool when_target_is_server(const struct suite *s)
{
	return place_has_server(s->kind[TARGET]);
}

bool when_source_is_consul(const struct suite *s)
{
	return s->kind[SOURCE] == PLACE_CONSUL;
}

bool source_tells_deletes(const struct suite *s)
{
	return s->kind[SOURCE] != PLACE_CONSUL && s->kind[SOURCE] != PLACE_DIR;
}
