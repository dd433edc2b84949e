/* test_secrets.c: passwords in URIs, options and files that are written wrong,
 * in every place where a URI may land: no command prints any part of them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/cli/cli.h"
#include "store/consul/consul.h"
#include "store/etcd/etcd.h"
#include "store/sqlite/sqlite.h"
#include "store/zookeeper/zookeeper.h"

/* Both halves of each password have it. */
#define PLANT "Qz7"

/* What a password holds that means something in a URI, in YAML or to a shell.
 */
static const char *const signs[] = {
    "/",  "@",	"%",   "?", "#",  "&",	      ",",	 ":", "=",
    "+",  " ",	";",   "'", "\"", "[",	      "]",	 "|", "\\",
    "//", "/@", "%zz", "{", ": ", "&prefix=", "?user=a&"};

/* %s: the password. */
static const char *const uris[] = {
    "etcd://root:%s@127.0.0.1:1/app",
    "etcd://root:%s@127.0.0.1:1,127.0.0.1:2/app",
    "etcd://127.0.0.1:1,root:%s@127.0.0.1:2/app",
    "etcd://root:%s@127.0.0.1:1,root:%s@127.0.0.1:2",
    "etcds://:%s@127.0.0.1:1/app?ca=/none",
    "zk://root:%s",
    "consul:root:%s@127.0.0.1:1",
    "root:%s@127.0.0.1:1/app",
    "//root:%s@127.0.0.1:1/app",
    "%s@127.0.0.1:1/app",
    "%s",
    "none://root:%s@127.0.0.1:1/app",
    "sqlite://root:%s@127.0.0.1:1/app",
    "etcd://127.0.0.1:1/app?user=root&password=%s",
    "etcd://127.0.0.1:1/app?password=env:%s",
    "etcd://127.0.0.1:1/app?password=file:%s",
    "etcd://127.0.0.1:1/app?pass=%s",
    "etcd://127.0.0.1:1/app?%s",
    ("etcd://127.0.0.1:1/app?timeout_ms=env:" PLANT),
    "etcd://127.0.0.1:1/app?timeout_ms=root:%s",
    "consul://127.0.0.1:1/app?token=%s",
    "zk://127.0.0.1:1/app?reader=fast&digest=root:%s",
    "zk://127.0.0.1:1/app?reader=root:%s",
};

/* URI stands where a URI is read; FILE is a configuration with it. */
static const char *const reads[] = {
    "sync URI sqlite:/none/a",
    "sync sqlite:/none/a URI",
    "diff URI sqlite:/none/a",
    "status URI sqlite:/none/a",
    "store get URI /k",
    "store watch URI",
    "store lock URI /k -- true",
    "check -c FILE",
    "check FILE",
    "init URI sqlite:/none/a",
    "run -c FILE",
    "diff -c FILE",
    "status -c FILE --list foreign",
};

/* Where none is read: it is refused, whatever it is. */
static const char *const mistakes[] = {
    "URI",
    "status URI",
    "store URI get /k",
    "store get sqlite:/none/a URI",
    "store put sqlite:/none/a /k -URI",
    "sync --URI sqlite:/none/a sqlite:/none/b",
    "sync --password=URI sqlite:/none/a sqlite:/none/b",
    "sync --quiet=URI sqlite:/none/a sqlite:/none/b",
    "sync sqlite:/none/a sqlite:/none/b URI",
    "sync sqlite:/none/a sqlite:/none/b --conflict URI",
    "sync sqlite:/none/a sqlite:/none/b --timeout URI",
    "sync sqlite:/none/a sqlite:/none/b --max-delete URI",
    "sync sqlite:/none/a sqlite:/none/b --log-level URI",
    "store watch sqlite:/none/a --index URI",
    "status --state /none/a --list URI",
    "status --admin URI",
    "health --admin URI",
    "health --token-file URI --admin unix:/none/a",
    "ctl URI",
    "ctl pause URI --state /none/a",
    "ctl pause a --for URI --state /none/a",
    "ctl release a --hold URI --state /none/a",
    "ctl log-level URI --state /none/a",
    "ctl pause a --state URI",
    "wait URI --timeout 1ms --state /none/a",
    "wait a --lag URI --state /none/a",
    "status --state URI",
    "run -c URI",
    "check URI",
    "help URI",
};

struct place {
	struct store_registry registry;
	char conf[64];
	char said[72];	/* what the last command printed */
	size_t refused; /* commands that refused a URI */
	size_t mistaken;
};

static void write_conf(const struct place *p, const char *uri, bool quoted)
{
	FILE *f = fopen(p->conf, "w");

	assert_non_null(f);
	(void)fprintf(f, "routes:\n- name: a\n  source: %s", quoted ? "'" : "");
	for (const char *c = uri; *c != '\0'; c++) {
		(void)fprintf(f, quoted && *c == '\'' ? "''" : "%c", *c);
	}
	(void)fprintf(f, "%s\n  target: sqlite:/none/b\n", quoted ? "'" : "");
	assert_int_equal(fclose(f), 0);
}

/* Runs the command as a shell would, with both streams into p->said. */
static int run(const struct place *p, const char *line, const char *uri)
{
	char words[12][512];
	char *argv[14] = {(char *)(uintptr_t)"kvmirror"};
	int streams[] = {dup(STDOUT_FILENO), dup(STDERR_FILENO)};
	int fd = open(p->said, O_RDWR | O_CREAT | O_TRUNC, 0600);
	int argc = 1;
	int code;

	assert_true(fd >= 0);
	for (; *line != '\0'; line += strspn(line, " ")) {
		size_t n = strcspn(line, " ");
		const char *at = memmem(line, n, "URI", 3);
		const char *end = at == NULL ? line + n : at;

		if (n == 4 && memcmp(line, "FILE", 4) == 0) {
			(void)snprintf(words[argc], sizeof words[0], "%s",
				       p->conf);
		} else {
			(void)snprintf(words[argc], sizeof words[0], "%.*s%s",
				       (int)(end - line), line,
				       at == NULL ? "" : uri);
		}
		argv[argc] = words[argc];
		argc++;
		line += n;
	}
	(void)fflush(NULL);
	(void)dup2(fd, STDOUT_FILENO);
	(void)dup2(fd, STDERR_FILENO);
	code = cli_main(&p->registry, argc, argv);
	(void)fflush(NULL);
	(void)dup2(streams[0], STDOUT_FILENO);
	(void)dup2(streams[1], STDERR_FILENO);
	(void)close(streams[0]);
	(void)close(streams[1]);
	(void)close(fd);
	return code;
}

static void expect_silent(struct place *p, const char *line, const char *uri,
			  bool must_fail)
{
	char text[4096];
	int code = run(p, line, uri);
	FILE *f = fopen(p->said, "r");
	size_t n = f == NULL ? 0 : fread(text, 1, sizeof text - 1, f);

	assert_non_null(f);
	(void)fclose(f);
	text[n] = '\0';
	if (strstr(text, PLANT) != NULL) {
		fail_msg("%s, with %s, says: %s", line, uri, text);
	}
	if (must_fail && (code == CLI_OK || n == 0)) {
		fail_msg("%s, with %s: %d: %s", line, uri, code, text);
	}
}

/* Is it refused without asking anybody? What is taken could be a server's name:
 * it is tried nowhere. */
static bool is_refused(const struct place *p, const char *uri)
{
	struct store *st = NULL;
	int status = store_name(&p->registry, uri, &st, NULL);

	store_forget(st);
	return status != KV_OK;
}

/* Each command in its turn. */
static void try_uri(struct place *p, const char *uri)
{
	if (is_refused(p, uri)) {
		write_conf(p, uri, true);
		for (int i = 0; i < 3; i++) {
			size_t at = p->refused++ % KV_COUNT(reads);

			expect_silent(p, reads[at], uri, true);
		}
	}
	write_conf(p, uri, false);
	expect_silent(p, "check -c FILE", uri, false);
	if (strstr(uri, "://") != NULL) {
		size_t at = p->mistaken++ % KV_COUNT(mistakes);

		expect_silent(p, mistakes[at], uri, true);
	}
}

static void open_place(struct place *p)
{
	static const struct store_ops *const all[] = {
	    &store_sqlite_ops, &store_etcd_ops, &store_zookeeper_ops,
	    &store_consul_ops};

	memset(p, 0, sizeof *p);
	assert_int_equal(setenv("XDG_STATE_HOME", "/none", 1), 0);
	for (size_t i = 0; i < KV_COUNT(all); i++) {
		assert_int_equal(store_register(&p->registry, all[i], NULL),
				 KV_OK);
	}
	strcpy(p->conf, "/tmp/kv-secrets-XXXXXX");
	assert_true(close(mkstemp(p->conf)) == 0);
	(void)snprintf(p->said, sizeof p->said, "%s.out", p->conf);
}

static void close_place(struct place *p)
{
	assert_int_equal(unlink(p->conf), 0);
	assert_int_equal(unlink(p->said), 0);
	store_registry_free(&p->registry);
}

static void nothing_is_repeated(void **state KV_UNUSED)
{
	struct place p;

	open_place(&p);
	for (size_t i = 0; i < KV_COUNT(uris); i++) {
		for (size_t k = 0; k < KV_COUNT(signs); k++) {
			char password[64];
			char uri[400];

			(void)snprintf(password, sizeof password,
				       PLANT "left%s" PLANT "right", signs[k]);
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wformat-nonliteral"
			(void)snprintf(uri, sizeof uri, uris[i], password,
				       password);
#pragma GCC diagnostic pop
			try_uri(&p, uri);
		}
	}
	/* Most are refused; else this tested little. */
	assert_true(p.refused > KV_COUNT(uris) * KV_COUNT(signs) * 2);
	close_place(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(nothing_is_repeated),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
