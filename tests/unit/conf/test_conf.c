/* test_conf.c: what a configuration file may say, and that each mistake is
 * told with file, line and what was expected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "conf/conf.h"

static char path[64];

static int setup(void **state)
{
	int fd;

	(void)state;
	(void)snprintf(path, sizeof(path), "/tmp/kvmirror-conf-XXXXXX");
	fd = mkstemp(path);
	return fd < 0 ? -1 : close(fd);
}

static int teardown(void **state)
{
	(void)state;
	return unlink(path);
}

static void write_text(const void *text, size_t n)
{
	FILE *f = fopen(path, "w");

	assert_non_null(f);
	assert_int_equal(fwrite(text, 1, n, f), n);
	assert_int_equal(fclose(f), 0);
}

static int load(const char *text, struct conf **out, struct kv_err *err)
{
	write_text(text, strlen(text));
	return conf_check(path, NULL, out, err);
}

static void test_all(void **state)
{
	struct conf *c;
	struct kv_err err;

	(void)state;
	assert_int_equal(
	    load("# all there is\n"
		 "state: /var/lib/x/state.db\n"
		 "log: {level: debug, format: json}\n"
		 "routes:\n"
		 "  - name: app\n"
		 "    source: etcd://a1:2379,a2:2379/app\n"
		 "    target: sqlite:/tmp/x.db?prefix=/app\n"
		 "    conflict: stop\n"
		 "    delete: never\n"
		 "    max_delete: 20%\n"
		 "    max_bytes: 500k\n"
		 "    include: [\"/a/**\", '/b']\n"
		 "    exclude:\n"
		 "      - \"**/*.tmp\"\n"
		 "    escape: percent\n"
		 "    drift: keep\n"
		 "    leases: drop\n"
		 "    lease_ttl: 30\n"
		 "    verify: {every: 12h, rate: 100, repair: yes}\n"
		 "  - {name: two, source: 'sqlite:a', target: 'sqlite:b', "
		 "max_delete: 7}\n",
		 &c, &err),
	    KV_OK);
	assert_string_equal(c->state, "/var/lib/x/state.db");
	assert_int_equal(c->log_level, LOG_LEVEL_DEBUG);
	assert_true(c->log_format_given);
	assert_int_equal(c->log_format, LOG_FORMAT_JSON);
	assert_int_equal(c->n_routes, 2);
	assert_string_equal(c->routes[0].name, "app");
	assert_string_equal(c->routes[0].source, "etcd://a1:2379,a2:2379/app");
	assert_string_equal(c->routes[0].target,
			    "sqlite:/tmp/x.db?prefix=/app");
	assert_int_equal(c->routes[0].conflict, CONF_STOP);
	assert_int_equal(c->routes[0].delete_policy, CONF_DELETE_NEVER);
	assert_int_equal(c->routes[0].max_delete.kind, CONF_FUSE_PERCENT);
	assert_int_equal(c->routes[0].max_delete.n, 20);
	assert_int_equal(c->routes[0].max_bytes, 500 * 1024);
	assert_int_equal(c->routes[0].n_include, 2);
	assert_string_equal(c->routes[0].include[1], "/b");
	assert_int_equal(c->routes[0].n_exclude, 1);
	assert_string_equal(c->routes[0].exclude[0], "**/*.tmp");
	assert_int_equal(c->routes[0].escape, CONF_ESCAPE_PERCENT);
	assert_int_equal(c->routes[0].drift, CONF_DRIFT_KEEP);
	assert_int_equal(c->routes[0].line, 5);
	assert_int_equal(c->routes[0].leases, CONF_LEASES_DROP);
	assert_int_equal(c->routes[0].lease_ttl, 30);
	assert_int_equal(c->routes[0].verify_every_ms, 12 * 3600 * 1000);
	assert_int_equal(c->routes[0].verify_rate, 100);
	assert_int_equal(c->routes[0].verify_repair, CONF_REPAIR_YES);
	assert_int_equal(c->routes[1].line, 20);
	assert_int_equal(c->routes[1].max_delete.kind, CONF_FUSE_COUNT);
	assert_int_equal(c->routes[1].max_delete.n, 7);
	conf_free(c);
}

static void test_defaults(void **state)
{
	struct conf *c;

	(void)state;
	assert_int_equal(load("routes:\n- name: a\n  source: sqlite:a\n"
			      "  target: sqlite:b\n",
			      &c, NULL),
			 KV_OK);
	assert_null(c->state);
	assert_int_equal(c->log_level, LOG_LEVEL_INFO);
	assert_false(c->log_format_given);
	assert_int_equal(c->routes[0].conflict, CONF_SOURCE_WINS);
	assert_int_equal(c->routes[0].delete_policy, CONF_DELETE_OWNED);
	assert_int_equal(c->routes[0].max_delete.kind, CONF_FUSE_DEFAULT);
	assert_int_equal(c->routes[0].n_include, 0);
	assert_int_equal(c->routes[0].escape, CONF_ESCAPE_NONE);
	assert_int_equal(c->routes[0].drift, CONF_DRIFT_REPAIR);
	assert_int_equal(c->routes[0].leases, CONF_LEASES_KEEP);
	assert_int_equal(c->routes[0].lease_ttl, 0);
	conf_free(c);
}

#define HEAD "routes:\n- name: a\n  source: sqlite:a\n  target: sqlite:b\n"

/* A text, the line that the message must name, and what it must say. */
static const struct {
	const char *text;
	unsigned line;
	const char *says;
} bad[] = {
    {"", 1, "empty"},
    {"# nothing\n", 1, "empty"},
    {"- a\n", 1, "at the top"},
    {"routes\n", 1, "at the top"},
    {"state: x\n", 1, "'routes' is missing"},
    {"routes: []\n", 1, "at least one"},
    {"\nroutes: 3\n", 2, "must be a list"},
    {"routes:\n- a\n", 2, "must be settings"},
    {HEAD "  conflit: stop\n", 5,
     "unknown setting 'conflit'; did you mean 'conflict'?"},
    {HEAD "  max-delete: 1\n", 5, "did you mean 'max_delete'?"},
    {HEAD "  Xclude: /a\n", 5, "did you mean 'exclude'?"},
    {HEAD "  nmae: a\n", 5, "did you mean 'name'?"},
    {HEAD "  colour: red\n", 5, "max_delete"},
    {HEAD "  state: x\n", 5, "unknown setting 'state', a route takes"},
    {HEAD "statte: x\n", 5, "unknown setting 'statte'; did you mean 'state'?"},
    {HEAD "log:\n  colour: x\n", 6, "log takes: level, format"},
    {HEAD "log: info\n", 5, "'log' must be settings"},
    {HEAD "log:\n  level: loud\n", 6, "debug, info, warn, error"},
    {HEAD "log:\n  format: xml\n", 6, "text, json"},
    {HEAD "admin:\n  colour: x\n", 6,
     "admin takes: socket, listen, token_file"},
    {HEAD "health:\n  hosts: [x]\n", 6, "health takes: listen, cert_file"},
    {HEAD "admin: {listen: 'localhost:1'}\nhealth:\n  listen: x\n", 7,
     "health: listen: 'x', expected ADDRESS:PORT"},
    {HEAD "admin:\n  listen: '127.0.0.1:65536'\n", 6, "ADDRESS:PORT"},
    {HEAD "admin:\n  listen: '::1:80'\n", 6, "ADDRESS:PORT"},
    {HEAD "admin:\n  token_file: ''\n", 6, "must not be empty"},
    {HEAD "admin:\n  cert_file: https://x/y\n", 6, "not a URI"},
    {HEAD "admin:\n  hosts: [a, 'http://b']\n", 6, "a host name"},
    {HEAD "admin: x\n", 5, "'admin' must be settings"},
    {HEAD "state: [a]\n", 5, "'state' must be a single value"},
    {HEAD "state: ''\n", 5, "'state' is empty"},
    {"routes:\n- name: a\n  source: sqlite:a\n", 2, "'target' is missing"},
    {"routes:\n- source: sqlite:a\n  target: sqlite:b\n", 2,
     "'name' is missing"},
    {HEAD "  source: sqlite:c\n", 5, "'source' is given twice"},
    {HEAD "  conflict: whatever\n", 5,
     "conflict: 'whatever', expected one of source-wins, target-wins, stop"},
    {HEAD "\n\n  delete: no\n", 7, "owned, never, all"},
    {HEAD "  escape: yes\n", 5, "none, percent"},
    {HEAD "  drift: fix\n", 5, "repair, keep"},
    {HEAD "  leases: yes\n", 5, "keep, drop, skip"},
    {HEAD "  lease_ttl: 4\n", 5, "a time from 5s to 24h"},
    {HEAD "  lease_ttl: 60x\n", 5, "a time from 5s to 24h"},
    {HEAD "  lease_ttl: 86401\n", 5, "a time from 5s to 24h"},
    {HEAD "  max_delete: many\n", 5, "number of keys"},
    {HEAD "  max_delete: -1\n", 5, "number of keys"},
    {HEAD "  max_delete: 101%\n", 5, "number of keys"},
    {HEAD "  max_delete: '%'\n", 5, "number of keys"},
    {HEAD "  max_delete: 99999999999999999999\n", 5, "number of keys"},
    {HEAD "  max_bytes: 0\n", 5, "above 0"},
    {HEAD "  max_bytes: k\n", 5, "bytes per second"},
    {HEAD "  max_writes: 0\n", 5, "above 0"},
    {HEAD "  max_writes: 1k\n", 5, "keys per second"},
    {HEAD "  limit: none\n", 5, "reconcile, all"},
    {HEAD "  verify: yes\n", 5, "verify: every: "},
    {HEAD "  verify:\n      every: 24h\n      rate: 0\n", 7, "above 0"},
    {HEAD "  verify: {every: 0}\n", 5, "every"},
    {HEAD "  verify: {repair: maybe}\n", 5, "no, yes"},
    {HEAD "  verify: {speed: 7}\n", 5,
     "unknown setting 'speed', verify takes: every, rate, repair"},
    {HEAD "  every: 24h\n", 5, "unknown setting"},
    {HEAD "  max_bytes: -1k\n", 5, "bytes per second"},
    {HEAD "  max_bytes: 5T\n", 5, "500k, 2M or 1G"},
    {HEAD "  max_bytes: 1.5M\n", 5, "bytes per second"},
    {HEAD "  max_bytes: 18014398509481984k\n", 5, "bytes per second"},
    {HEAD "  include: {a: b}\n", 5, "'include' must be a list"},
    {HEAD "  include: [[/a]]\n", 5, "must be a single value"},
    {HEAD "  include:\n  - /a\n  - b\n", 7, "glob 'b'"},
    {HEAD "  exclude:\n  - /[a\n", 6, "not closed"},
    {HEAD "  conflict: ''\n", 5, "conflict: ''"},
    {HEAD "colour:\n\n  a: b\n", 5, "unknown setting 'colour'"},
    {HEAD "  x-a: b\n", 5, "unknown setting 'x-a'"},
    {HEAD "- {source: etcd://h/?password=a,b}\n", 5, "unknown setting without"},
    {"routes:\n- {name: null, source: 'a:', target: 'b:'}\n", 2,
     "'name' is missing"},
    {HEAD "  include: [~]\n", 5, "an entry of 'include'"},
    {HEAD "state: ${KV_UNSET}/s\n", 5, "variable KV_UNSET is not set"},
    {HEAD "state: ${KV_ENV\n", 5, "expected ${NAME}"},
    {HEAD "state: ${A:-${B}}\n", 5, "expected ${NAME}"},
    {HEAD "state: ${KV_LINES}\n", 5, "line break"},
    {HEAD "health: {listen: '${KV_SECRET}'}\n", 5,
     "listen: '${...}', expected"},
    {HEAD "health: {listen: '${KV_ENV}'}\n", 5, "listen: '****', expected"},
    {HEAD "x-a: &a [*a]\n", 5, "no anchor"},
    {HEAD "x-a: [[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[[\n", 5, "32 levels"},
    {HEAD "x-a: [&a [1,1,1,1,1,1,1,1], &b [*a,*a,*a,*a,*a,*a,*a,*a],\n"
	  " &c [*b,*b,*b,*b,*b,*b,*b,*b], &d [*c,*c,*c,*c,*c,*c,*c,*c],\n"
	  " &e [*d,*d,*d,*d,*d,*d,*d,*d], &f [*e,*e,*e,*e,*e,*e,*e,*e],\n"
	  " [*f,*f,*f,*f,*f,*f,*f,*f]]\n",
     8, "64 MiB"},
    {"routes:\n- name: a\n  source: here\n  target: sqlite:b\n", 3,
     "expected a URI"},
    {"routes:\n- name: a\n  source: sqlite:a\n  target: ''\n", 4,
     "expected a URI"},
    {"routes:\n- name: ''\n  source: sqlite:a\n  target: sqlite:b\n", 2,
     "must not be empty"},
    {"routes:\n- name: \"a\\tb\"\n  source: sqlite:a\n  target: sqlite:b\n", 2,
     "control"},
    {HEAD "- name: a\n  source: sqlite:c\n  target: sqlite:d\n", 5,
     "second route named 'a'"},
    {HEAD "---\nroutes: []\n", 6, "second document"},
    {HEAD "\tx: 3\n", 5, "tab"},
    {HEAD "- {<<: a}\n", 5, "'<<'"},
    {"routes:\n\t- name: a\n", 2, "use spaces"},
    {HEAD "state: \"a\n", 6, "quoted"},
    {HEAD "state: \"a\\0b\"\n", 5, "NUL"},
    {HEAD "? [a]\n: b\n", 5, "name of a setting"},
    {HEAD "state: *nowhere\n", 5, "alias"},
    {HEAD "  exclude: [**/x]\n", 5, "put the pattern in quotes"},
    {HEAD "state: \xff\xfe\n", 5, "convert the file with `iconv"},
};

static void test_bad(void **state)
{
	size_t i;

	(void)state;
	for (i = 0; i < KV_COUNT(bad); i++) {
		struct conf *c = NULL;
		struct kv_err err = {0};
		char want[96];
		int status = load(bad[i].text, &c, &err);

		if (status != KV_BAD_ARGUMENT) {
			fail_msg("row %zu: status %d %s", i, status, err.text);
		}
		assert_null(c);
		(void)snprintf(want, sizeof(want), "%s:%u: ", path,
			       bad[i].line);
		if (strncmp(err.text, want, strlen(want)) != 0 ||
		    strstr(err.text, bad[i].says) == NULL) {
			fail_msg("row %zu: %s (line %u, %s)", i, err.text,
				 bad[i].line, bad[i].says);
		}
		assert_null(strchr(err.text, '\n'));
	}
}

/* conf_check goes on after a mistake. */
static void test_all_mistakes(void **state)
{
	static const char *const lines[] = {
	    ":1: 'state' is a URI",	     ":3: 'source' is missing",
	    ":5: unknown setting 'conflit'", ":6: conflict: 'soon'",
	    ":10: delete: 'some'",	     ":11: include: glob 'b'",
	    ":15: a second route named 'c'", ":19: health: listen",
	};
	struct conf_mistakes all = {.path = path};
	struct conf *c;
	struct kv_err err = {0};
	static const char text[] = "state: etcd://x\n"
				   "routes:\n"
				   "- name: a\n"
				   "  target: sqlite:b\n"
				   "  conflit: stop\n"
				   "  conflict: soon\n"
				   "- name: b\n"
				   "  source: sqlite:a\n"
				   "  target: sqlite:b\n"
				   "  delete: some\n"
				   "  include: [b]\n"
				   "- name: c\n"
				   "  source: sqlite:a\n"
				   "  target: sqlite:c\n"
				   "- name: c\n"
				   "  source: sqlite:a\n"
				   "  target: sqlite:d\n"
				   "health:\n"
				   "  listen: here\n";

	(void)state;
	write_text(text, strlen(text));
	assert_int_equal(conf_check(path, &all, &c, &err), KV_OK);
	assert_int_equal(all.n, KV_COUNT(lines));
	for (size_t i = 0; i < all.n; i++) {
		const char *found = all.errs[i].text + strlen(path);

		if (strncmp(found, lines[i], strlen(lines[i])) != 0) {
			fail_msg("'%s', expected '%s'", found, lines[i]);
		}
	}
	assert_true(c->listen_has_mistake);
	conf_drop_mistaken(c);
	assert_int_equal(c->n_routes, 2);
	assert_string_equal(c->routes[0].name, "c");
	conf_free(c);
	conf_mistakes_clear(&all);
}

static void test_alias(void **state)
{
	struct conf *c;

	(void)state;
	assert_int_equal(
	    load("routes:\n"
		 "- {name: a, source: &s 'sqlite:s', target: 'sqlite:a',\n"
		 "   exclude: &e [/tmp]}\n"
		 "- {name: b, source: *s, target: 'sqlite:b', exclude: *e}\n",
		 &c, NULL),
	    KV_OK);
	assert_string_equal(c->routes[1].source, "sqlite:s");
	assert_string_equal(c->routes[1].exclude[0], "/tmp");
	conf_free(c);
}

static void test_usual_forms(void **state)
{
	struct conf *c;
	struct kv_err err = {0};

	(void)state;
	if (load("x-a: &a {conflict: stop, delete: never, drift: keep}\n"
		 "x-b: &b {delete: all, verify: {every: 1d1h30m}}\n"
		 "state: ${KV_UNSET:-~/s.db}\n"
		 "admin:\n"
		 "health: {listen: ':${KV_UNSET:-24080}'}\n"
		 "log: {level: WARNING, format: null}\n"
		 "routes:\n"
		 "- conflict: target-wins\n"
		 "  <<: [*a, *b]\n"
		 "  drift: ~\n"
		 "  name: 'null'\n"
		 "  source: sqlite:~/a.db?prefix=/~/$a$$b$${c}\n"
		 "  target: >\n"
		 "    etcd://h/${KV_ENV}/${KV_ENV:-x}?ca=~/ca\n"
		 "  exclude: ['/${KV_ENV}']\n"
		 "---\n",
		 &c, &err) != KV_OK) {
		fail_msg("%s", err.text);
	}
	assert_string_equal(c->state, "/home/x/s.db");
	assert_string_equal(c->health.listen, ":24080");
	assert_int_equal(c->log_level, LOG_LEVEL_WARN);
	assert_false(c->log_format_given);
	assert_int_equal(c->routes[0].conflict, CONF_TARGET_WINS);
	assert_int_equal(c->routes[0].delete_policy, CONF_DELETE_NEVER);
	assert_int_equal(c->routes[0].drift, CONF_DRIFT_REPAIR);
	assert_int_equal(c->routes[0].verify_every_ms, (25 * 60 + 30) * 60000);
	assert_string_equal(c->routes[0].name, "null");
	assert_string_equal(c->routes[0].source,
			    "sqlite:/home/x/a.db?prefix=/~/$a$$b${c}");
	assert_string_equal(c->routes[0].target,
			    "etcd://h/prod/prod?ca=/home/x/ca");
	assert_string_equal(c->routes[0].exclude[0], "/${KV_ENV}");
	conf_free(c);
}

/* Each route merges the one before it. */
static void test_many_routes(void **state)
{
	FILE *f = fopen(path, "w");
	struct conf *c;

	(void)state;
	assert_non_null(f);
	(void)fputs("routes:\n- &r0 {name: r0, source: 'a:', target: 'b:'}\n",
		    f);
	for (int i = 1; i < 10000; i++) {
		(void)fprintf(f, "- &r%d {<<: *r%d, name: r%d}\n", i, i - 1, i);
	}
	assert_int_equal(fclose(f), 0);
	assert_int_equal(conf_check(path, NULL, &c, NULL), KV_OK);
	assert_int_equal(c->n_routes, 10000);
	assert_string_equal(c->routes[9999].name, "r9999");
	assert_string_equal(c->routes[9999].target, "b:");
	conf_free(c);
}

static void test_nul_byte(void **state)
{
	static const char text[] = HEAD "state: a\0b\n";
	struct conf *c;

	(void)state;
	write_text(text, sizeof(text) - 1);
	assert_int_equal(conf_check(path, NULL, &c, NULL), KV_BAD_ARGUMENT);
}

/* Root can read any file. */
static int load_without_root(struct conf **c, struct kv_err *err)
{
	uid_t user = geteuid();
	int status;

	assert_int_equal(seteuid(user == 0 ? 65534 : user), 0);
	status = conf_check(path, NULL, c, err);
	assert_int_equal(seteuid(user), 0);
	return status;
}

static void test_file(void **state)
{
	struct conf *c;
	struct kv_err err;

	(void)state;
	assert_int_equal(conf_check("/nonexistent/x.yaml", NULL, &c, &err),
			 KV_KEY_NOT_FOUND);
	assert_non_null(strstr(err.text, "/nonexistent/x.yaml"));
	assert_int_equal(conf_check("/tmp", NULL, &c, &err), KV_BROKEN);
	assert_int_equal(chmod(path, 0), 0);
	assert_int_equal(load_without_root(&c, &err), KV_DENIED);
	assert_int_equal(chmod(path, 0600), 0);
}

static void test_set(void **state)
{
	struct conf_route r;
	struct kv_err err;

	(void)state;
	conf_route_init(&r);
	assert_int_equal(conf_route_set(&r, "max-delete", "100%", NULL), KV_OK);
	assert_int_equal(r.max_delete.n, 100);
	assert_int_equal(conf_route_set(&r, "max_delete", "0", NULL), KV_OK);
	assert_int_equal(r.max_delete.kind, CONF_FUSE_COUNT);
	assert_int_equal(conf_route_set(&r, "max", "0", &err), KV_BAD_ARGUMENT);
	assert_int_equal(conf_route_set(&r, "max-deletes", "0", &err),
			 KV_BAD_ARGUMENT);
	assert_int_equal(conf_route_set(&r, "include", "/a", NULL), KV_OK);
	assert_int_equal(conf_route_set(&r, "include", "/b", NULL), KV_OK);
	assert_int_equal(r.n_include, 2);
	assert_int_equal(conf_route_set(&r, "conflict", "stop", NULL), KV_OK);
	assert_string_equal(conf_conflict_name(r.conflict), "stop");
	assert_int_equal(conf_route_set(&r, "conflict", "x", &err),
			 KV_BAD_ARGUMENT);
	/* what was refused changes nothing */
	assert_int_equal(r.conflict, CONF_STOP);
	/* helm writes `yes` as `true` */
	assert_int_equal(conf_route_set(&r, "repair", "true", NULL), KV_OK);
	assert_int_equal(r.verify_repair, CONF_REPAIR_YES);
	assert_int_equal(conf_route_set(&r, "repair", "No", NULL), KV_OK);
	assert_int_equal(r.verify_repair, CONF_REPAIR_NO);
	assert_int_equal(conf_route_set(&r, "repair", "1", &err),
			 KV_BAD_ARGUMENT);
	assert_string_equal(conf_delete_name(CONF_DELETE_ALL), "all");
	assert_string_equal(conf_escape_name(CONF_ESCAPE_PERCENT), "percent");
	assert_string_equal(conf_drift_name(CONF_DRIFT_KEEP), "keep");
	conf_route_clear(&r);
	conf_route_clear(&r);
}

static void test_max_bytes(void **state)
{
	static const struct {
		const char *text;
		uint64_t want;
	} rows[] = {{"1", 1},
		    {"800000", 800000},
		    {"500k", 500 * 1024},
		    {"500K", 500 * 1024},
		    {"2M", 2 * 1024 * 1024},
		    {"2MB", 2 << 20},
		    {"2Mi", 2 << 20},
		    {"2 MiB", 2 << 20},
		    {"1G", 1 << 30}};
	struct conf_route r;

	(void)state;
	conf_route_init(&r);
	assert_int_equal(r.max_bytes, 0);
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		assert_int_equal(
		    conf_route_set(&r, "max-bytes", rows[i].text, NULL), KV_OK);
		assert_int_equal(r.max_bytes, rows[i].want);
	}
	conf_route_clear(&r);
}

/* A person's value stays until the file has another one. */
static void test_take_live(void **state)
{
	struct conf_route r, file, fresh;

	(void)state;
	conf_route_init(&r);
	conf_route_init(&file);
	conf_route_init(&fresh);
	r.max_writes = 7;
	fresh.limit = CONF_LIMIT_ALL;
	fresh.conflict = CONF_STOP; /* needs a restart of the route */
	assert_true(conf_route_take_live(&r, &file, &fresh));
	assert_int_equal(r.limit, CONF_LIMIT_ALL);
	assert_int_equal(r.max_writes, 7);
	assert_int_equal(r.conflict, CONF_SOURCE_WINS);
	assert_false(conf_route_take_live(&r, &file, &fresh));
	fresh.max_writes = 9;
	assert_true(conf_route_take_live(&r, &file, &fresh));
	assert_int_equal(r.max_writes, 9);
}

static void test_eq(void **state)
{
	static const struct {
		const char *name, *text;
	} one[] = {
	    {"name", "b"},	    {"source", "sqlite:x"},
	    {"target", "sqlite:y"}, {"conflict", "stop"},
	    {"delete", "all"},	    {"max-delete", "7"},
	    {"escape", "percent"},  {"drift", "keep"},
	    {"include", "/a"},	    {"exclude", "/a"},
	    {"leases", "skip"},	    {"leases", "drop"},
	    {"lease-ttl", "7"},
	};
	struct conf_route a, b;
	size_t i;

	(void)state;
	for (i = 0; i < KV_COUNT(one); i++) {
		conf_route_init(&a);
		conf_route_init(&b);
		assert_int_equal(conf_route_set(&a, "name", "a", NULL), KV_OK);
		assert_int_equal(conf_route_set(&b, "name", "a", NULL), KV_OK);
		b.line = 7;	 /* where it stands means nothing */
		b.max_bytes = 7; /* a route that runs takes it over */
		assert_true(conf_route_eq(&a, &b));
		assert_int_equal(
		    conf_route_set(&b, one[i].name, one[i].text, NULL), KV_OK);
		assert_false(conf_route_eq(&a, &b));
		assert_false(conf_route_eq(&b, &a));
		conf_route_clear(&a);
		conf_route_clear(&b);
	}
}

/* The agent of a spoiled file is found by its `state`. */
static void test_find_state(void **state)
{
	static const struct {
		const char *text, *found;
		int status;
	} rows[] = {
	    {"state: /s\nroutes: []\n", "/s", KV_OK},
	    {"colour: red\nroutes: [{a: {state: x}}]\nstate: '/a b' # c\n",
	     "/a b", KV_OK},
	    {"state: /s\nroutes: [\n", "/s", KV_OK},
	    {"x-a: *no\nroutes: [{source: '${KV_UNSET}'}]\nstate: ~/s\n",
	     "/home/x/s", KV_OK},
	    {"log: state\nroutes: [state, x]\n", NULL, KV_OK},
	    {"state: [state, x]\n", NULL, KV_OK},
	    {"log: {state: x}\n", NULL, KV_OK},
	    {"[state, x]\n", NULL, KV_OK},
	    {"", NULL, KV_OK},
	    {"routes: [\nstate: /s\n", NULL, KV_BAD_ARGUMENT},
	};

	(void)state;
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		struct kv_err err = {0};
		char *found;

		write_text(rows[i].text, strlen(rows[i].text));
		assert_int_equal(conf_find_state(path, &found, &err),
				 rows[i].status);
		if (rows[i].found == NULL) {
			assert_null(found);
		} else {
			assert_string_equal(found, rows[i].found);
		}
		kv_free(found);
	}
}

static void test_ha(void **state)
{
#define TWO_ROUTES                                            \
	"routes:\n"                                           \
	"  - {name: a, source: 'etcd:a', target: 'etcd:b'}\n" \
	"  - {name: b, source: 'etcd:c', target: 'etcd:d'}\n"
	static const struct {
		const char *text;
		uint32_t ttl_ms;
		const char *error;
	} cases[] = {
	    {TWO_ROUTES, 0, NULL},
	    {"ha: {}\n" TWO_ROUTES, 15000, NULL},
	    {TWO_ROUTES "ha: {ttl: 2s}\n", 2000, NULL},
	    {TWO_ROUTES "ha: {ttl: 1s}\n", 0, ":4: ha: ttl: '1s'"},
	    {TWO_ROUTES "ha: {tll: 5s}\n", 0, "did you mean 'ttl'?"},
	    {TWO_ROUTES "ha: {priority: -7}\n", 15000, NULL},
	    {TWO_ROUTES "ha: {priority: 1.5}\n", 0, ":4: ha: priority must"},
	    {TWO_ROUTES "ha: {priority: high}\n", 0, "whole number"},
	    {TWO_ROUTES "ha: {priority: 4294967297}\n", 0, "1000000"},
	    {TWO_ROUTES "ha: true\n", CONF_HA_TTL_MS, NULL},
	    {TWO_ROUTES "ha: false\n", 0, NULL},
	    {TWO_ROUTES "ha: 2\n", 0, "'ha' must be true, false, or settings"}};
#undef TWO_ROUTES

	(void)state;
	for (size_t i = 0; i < KV_COUNT(cases); i++) {
		struct conf_route other;
		struct kv_err err;
		struct conf *c;

		if (cases[i].error != NULL) {
			assert_int_not_equal(load(cases[i].text, &c, &err),
					     KV_OK);
			assert_non_null(strstr(err.text, cases[i].error));
			continue;
		}
		assert_int_equal(load(cases[i].text, &c, &err), KV_OK);
		assert_int_equal(conf_add_way_back(c, "a", &err), KV_OK);
		for (size_t k = 0; k < c->n_routes; k++) {
			assert_int_equal(c->routes[k].ha_ttl_ms,
					 cases[i].ttl_ms);
			assert_int_equal(
			    c->routes[k].ha_priority,
			    strstr(cases[i].text, "-7") != NULL ? -7 : 0);
		}
		conf_route_copy(&c->routes[0], &other);
		assert_true(conf_route_eq(&c->routes[0], &other));
		other.ha_ttl_ms += 1000;
		assert_false(conf_route_eq(&c->routes[0], &other));
		conf_route_clear(&other);
		conf_free(c);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test_setup_teardown(test_all, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_defaults, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_bad, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_all_mistakes, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_alias, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_find_state, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_nul_byte, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_file, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_usual_forms, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_many_routes, setup, teardown),
	    cmocka_unit_test_setup_teardown(test_ha, setup, teardown),
	    cmocka_unit_test(test_set),
	    cmocka_unit_test(test_eq),
	    cmocka_unit_test(test_max_bytes),
	    cmocka_unit_test(test_take_live),
	};

	(void)setenv("HOME", "/home/x", 1);
	(void)setenv("KV_ENV", "prod", 1);
	(void)setenv("KV_SECRET", "hunter22", 1);
	(void)setenv("KV_LINES", "a\r", 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
