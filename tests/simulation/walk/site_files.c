/* site_files.c: the files of a machine, and the standard streams of its
 * processes. A state file is a database in memory while it is open, and its
 * bytes otherwise. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "site_int.h"
#include "state/deleted_log/deleted_log.h"
#include "state/saved_files.h"
#include "state/summary.h"

#define CONF_MAX 4096

WRAPPED(int, state_open, const char *path, unsigned flags, struct state **out,
	struct kv_err *err);
WRAPPED(void, state_close, struct state *st);

/* ---- the state file ---- */

static struct slice dump(struct region *region, struct state *st)
{
	struct slice copy;
	uint8_t *bytes;
	size_t n;
	int status = state_dump(st, &bytes, &n, NULL);

	POST(status == KV_OK);
	copy = region_dup(region, slice_of(bytes, n));
	kv_free(bytes);
	return copy;
}

/* Making the tables takes longer than a copy, so it is done once. */
static struct slice fresh_state(void)
{
	static struct region lasting;
	static struct slice fresh;
	struct state *st;

	if (fresh.n == 0) {
		int status = __real_state_open("", STATE_MEMORY, &st, NULL);

		POST(status == KV_OK);
		fresh = dump(&lasting, st);
		__real_state_close(st);
	}
	return fresh;
}

struct slice machine_copy_state(struct machine *m)
{
	return m->holder == NULL ? m->state
				 : dump(&m->site->region, m->holder->held);
}

static struct state **slot_of(struct process *p, const struct state *st)
{
	PRE(p->states[0] == st || p->states[1] == st);
	return p->states[0] == st ? &p->states[0] : &p->states[1];
}

static int open_state(struct process *p, const char *path, unsigned flags,
		      struct state **out, struct kv_err *err)
{
	struct machine *m = p->machine;
	bool is_file = (flags & STATE_MEMORY) == 0;
	bool writes = is_file && (flags & STATE_READ) == 0;
	struct slice bytes = {0};
	int status;

	*out = NULL;
	if (writes && m->holder != NULL) {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "state file %s is in use by process %u", path,
			       m->holder->pid);
	}
	if (is_file) {
		PRE(strcmp(path, m->state_path) == 0);
		bytes = machine_copy_state(m);
	}
	if (bytes.n == 0 && is_file && !writes) {
		return kv_fail(err, KV_KEY_NOT_FOUND,
			       "state file %s does not exist", path);
	}
	if (bytes.n == 0) {
		bytes = m->site->fresh_state;
	}
	status = state_from_dump(bytes.p, bytes.n, out, err);
	POST(status == KV_OK);
	*slot_of(p, NULL) = *out;
	if (writes) {
		m->holder = p;
		p->held = *out;
	}
	return KV_OK;
}

int __wrap_state_open(const char *path, unsigned flags, struct state **out,
		      struct kv_err *err)
{
	if (site_current() == NULL) {
		return __real_state_open(path, flags, out, err);
	}
	return open_state(site_current(), path, flags, out, err);
}

static void close_state(struct process *p, struct state *st)
{
	if (st == NULL) {
		return;
	}
	if (st == p->held) {
		p->machine->state = machine_copy_state(p->machine);
		p->machine->holder = NULL;
		p->held = NULL;
	}
	*slot_of(p, st) = NULL;
	__real_state_close(st);
}

void __wrap_state_close(struct state *st)
{
	if (site_current() == NULL) {
		__real_state_close(st);
	} else {
		close_state(site_current(), st);
	}
}

void files_drop(struct process *p)
{
	close_state(p, p->states[0]);
	close_state(p, p->states[1]);
}

WRAPPED(int, state_is_in_use, const char *path, bool *held, struct kv_err *err);
int __wrap_state_is_in_use(const char *path KV_UNUSED, bool *held,
			   struct kv_err *err KV_UNUSED)
{
	*held = site_current()->machine->holder != NULL;
	return KV_OK;
}

WRAPPED(int, access, const char *path, int mode);
int __wrap_access(const char *path, int mode)
{
	const struct machine *m;

	if (site_current() == NULL) {
		return __real_access(path, mode);
	}
	m = site_current()->machine;
	if (strcmp(path, m->state_path) == 0 &&
	    (m->holder != NULL || m->state.n > 0)) {
		return 0;
	}
	errno = ENOENT;
	return -1;
}

/* ---- saved files: they are keys of SITE_DISK, and never expire ---- */

WRAPPED(int, saved_files_list, const char *state, struct arena *arena,
	struct saved_file **files, size_t *n, struct kv_err *err);
int __wrap_saved_files_list(const char *state KV_UNUSED,
			    struct arena *arena KV_UNUSED,
			    struct saved_file **files, size_t *n,
			    struct kv_err *err KV_UNUSED)
{
	*files = NULL;
	*n = 0;
	return KV_OK;
}

WRAPPED(int, saved_files_room, const char *state, uint64_t *bytes,
	struct kv_err *err);
int __wrap_saved_files_room(const char *state KV_UNUSED, uint64_t *bytes,
			    struct kv_err *err KV_UNUSED)
{
	*bytes = UINT64_MAX;
	return KV_OK;
}

/* A value becomes the key KEY~INDEX of SITE_LOG, or KEY~syncedINDEX. */
WRAPPED(int, deleted_log_append, struct deleted_log *log,
	struct deleted_append *a, struct kv_err *err);
int __wrap_deleted_log_append(struct deleted_log *log KV_UNUSED,
			      struct deleted_append *a, struct kv_err *err)
{
	struct fake_world *w = &site_current()->machine->site->worlds[SITE_LOG];

	if (w->screen != NULL &&
	    w->screen(w, FAKE_WRITES, a->values[0].key) != KV_OK) {
		return kv_fail(err, KV_BROKEN, "the log cannot be written");
	}
	for (size_t i = 0; i < a->n; i++) {
		const struct deleted_value *v = &a->values[i];
		char *name = kv_asprintf("%.*s~%s%" PRIu64, (int)v->key.n,
					 (const char *)v->key.p,
					 a->syncs ? "synced" : "", w->index);

		fake_begin(w);
		fake_put(w, slice_str(name), v->value, FAKE_AGENT);
		fake_end(w);
		kv_free(name);
	}
	return KV_OK;
}

/* ---- the configuration, and STATE-admin ---- */

void machine_write_conf(struct machine *m, const char *text)
{
	char whole[CONF_MAX];
	int n =
	    snprintf(whole, sizeof whole, "state: %s\n%s", m->state_path, text);

	POST(n < CONF_MAX);
	m->conf = region_dup(&m->site->region, slice_str(whole));
}

static bool names_admin_file(const struct machine *m, const char *path)
{
	size_t n = strlen(m->state_path);

	return strncmp(path, m->state_path, n) == 0 &&
	       strcmp(path + n, "-admin") == 0;
}

WRAPPED(FILE *, fopen, const char *path, const char *mode);
FILE *__wrap_fopen(const char *path, const char *mode)
{
	struct machine *m;

	if (site_current() == NULL) {
		return __real_fopen(path, mode);
	}
	m = site_current()->machine;
	if (strcmp(path, m->conf_path) == 0) {
		return fmemopen((void *)m->conf.p, m->conf.n, "r");
	}
	if (names_admin_file(m, path)) {
		return fmemopen(m->socket_path, strlen(m->socket_path), "r");
	}
	errno = ENOENT;
	return NULL;
}

/* ---- the standard streams ---- */

static FILE *own_stdout, *own_stderr, *captured;

static ssize_t write_output(void *ctx KV_UNUSED, const char *bytes, size_t n)
{
	struct process *p = site_current();

	if (p == NULL) {
		return (ssize_t)fwrite(bytes, 1, n, own_stdout);
	}
	region_grow(&p->machine->site->region, (void **)&p->output,
		    &p->output_cap, p->output_n + n + 1, 1);
	memcpy(p->output + p->output_n, bytes, n);
	p->output_n += n;
	p->output[p->output_n] = '\0';
	return (ssize_t)n;
}

WRAPPED(int, isatty, int fd);
int __wrap_isatty(int fd)
{
	return site_current() == NULL ? __real_isatty(fd)
				      : site_current()->has_terminal;
}

void files_open(struct site *s)
{
	s->fresh_state = fresh_state();
	own_stdout = stdout;
	own_stderr = stderr;
	captured = fopencookie(NULL, "w",
			       (cookie_io_functions_t){.write = write_output});
	if (captured == NULL || setvbuf(captured, NULL, _IONBF, 0) != 0) {
		abort();
	}
	stdout = captured;
	stderr = captured;
}

void files_close(void)
{
	stdout = own_stdout;
	stderr = own_stderr;
	(void)fclose(captured);
}

/* A failed assertion must not end up in the output of a process. */
WRAPPED(void, __assert_fail, const char *what, const char *file, unsigned line,
	const char *function);
void __wrap___assert_fail(const char *what, const char *file, unsigned line,
			  const char *function)
{
	if (own_stderr != NULL) {
		stderr = own_stderr;
	}
	__real___assert_fail(what, file, line, function);
}
