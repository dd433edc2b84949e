/* test_zk_sasl.c: a login by libsasl2, with the messages of a server that is
 * not there: what is sent, what is refused, and closing in the middle. Real
 * servers are asked by the integration tests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/zookeeper/client/zk_sasl.h"
#include "tests/lib/loop.h"
#include "tests/lib/sweep.h"

#define CHALLENGE                                             \
	"realm=\"zk-sasl-md5\",nonce=\"once\",charset=utf-8," \
	"algorithm=md5-sess,qop=\"auth\""

struct world {
	struct test_loop loop;
	struct zk_sasl sasl;
	struct zk_sasl_login *login;
	struct kv_err err;
	char message[1024];
	bool stepped, send, complete, closed;
};

static void stepped_cb(void *ctx, const struct zk_sasl_step *step)
{
	struct world *w = ctx;

	assert_false(w->stepped);
	w->stepped = true;
	w->err = step->err;
	w->send = step->send;
	w->complete = step->complete;
	assert_true(step->message.n < sizeof w->message);
	memcpy(w->message,
	       step->message.p == NULL ? (const uint8_t *)"" : step->message.p,
	       step->message.n);
	w->message[step->message.n] = '\0';
}

static void closed_cb(void *ctx)
{
	((struct world *)ctx)->closed = true;
}

static void world_open(struct world *w)
{
	static char user[] = "joe", password[] = "right";

	memset(w, 0, sizeof *w);
	test_loop_open(&w->loop);
	w->sasl.sched = w->loop.sched;
	w->sasl.mech = ZK_SASL_DIGEST_MD5;
	w->sasl.user.text = user;
	w->sasl.password.text = password;
}

static int world_login(struct world *w)
{
	return zk_sasl_login_open(&w->sasl, "host", stepped_cb, w, &w->login,
				  &w->err);
}

static void world_close(struct world *w)
{
	if (w->login != NULL) {
		zk_sasl_login_close(w->login);
	}
	zk_sasl_close(&w->sasl, closed_cb, w);
	test_loop_until(&w->loop, &w->closed);
	test_loop_close(&w->loop);
}

static void answer(struct world *w, const char *text)
{
	w->stepped = false;
	assert_int_equal(
	    zk_sasl_login_answer(w->login, slice_str(text), &w->err), KV_OK);
	assert_false(w->stepped);
	test_loop_until(&w->loop, &w->stepped);
}

/* The last message of the server proves that it knows the password, too. */
static void the_server_has_to_know_the_password(void **state KV_UNUSED)
{
	struct world w;

	world_open(&w);
	assert_int_equal(world_login(&w), KV_OK);
	test_loop_until(&w.loop, &w.stepped);
	assert_int_equal(w.err.status, KV_OK);
	assert_true(w.send && !w.complete);
	assert_string_equal(w.message, "");
	answer(&w, CHALLENGE);
	assert_int_equal(w.err.status, KV_OK);
	assert_true(w.send && !w.complete);
	assert_non_null(strstr(w.message, "username=\"joe\""));
	assert_non_null(
	    strstr(w.message, "digest-uri=\"zookeeper/zk-sasl-md5\""));
	assert_null(strstr(w.message, "right"));
	answer(&w, "rspauth=00000000000000000000000000000000");
	assert_int_equal(w.err.status, KV_DENIED);
	world_close(&w);
}

static void the_name_of_the_servers_may_be_another(void **state KV_UNUSED)
{
	static char name[] = "kafka/zk.example";
	struct world w;

	world_open(&w);
	w.sasl.server = name;
	assert_int_equal(world_login(&w), KV_OK);
	test_loop_until(&w.loop, &w.stepped);
	answer(&w, CHALLENGE);
	assert_non_null(strstr(w.message, "digest-uri=\"kafka/zk.example\""));
	world_close(&w);
}

static void nonsense_is_refused(void **state KV_UNUSED)
{
	struct world w;

	world_open(&w);
	assert_int_equal(world_login(&w), KV_OK);
	test_loop_until(&w.loop, &w.stepped);
	answer(&w, "nonsense");
	assert_int_equal(w.err.status, KV_DENIED);
	world_close(&w);
}

static void closing_while_the_worker_has_it(void **state KV_UNUSED)
{
	struct world w;

	for (unsigned turns = 0; turns < 4; turns++) {
		world_open(&w);
		assert_int_equal(world_login(&w), KV_OK);
		test_loop_turns(&w.loop, turns);
		zk_sasl_login_close(w.login);
		w.login = NULL;
		w.stepped = false;
		world_close(&w);
		assert_false(w.stepped);
	}
}

static int sweep_login(void *ctx KV_UNUSED)
{
	struct world w;
	int rv = KV_NO_MEMORY;

	world_open(&w);
	if (w.loop.sched != NULL) {
		rv = world_login(&w);
	}
	if (rv == KV_OK) {
		test_loop_until(&w.loop, &w.stepped);
		rv =
		    zk_sasl_login_answer(w.login, slice_str(CHALLENGE), &w.err);
	} else {
		w.login = NULL;
	}
	world_close(&w);
	return rv;
}

static void out_of_memory_anywhere(void **state KV_UNUSED)
{
	assert_true(sweep_run(sweep_login, NULL) >= 8);
}

/* ---- a Kerberos server that does not answer ---- */

/* It takes connections on the test's own loop. */
struct kdc {
	uv_tcp_t listener;
	uv_tcp_t asked[64];
	unsigned n;
	bool is_asked;
	bool hangs_up; /* at once; else it is silent */
};

static void hang_up(struct kdc *k)
{
	k->hangs_up = true;
	for (unsigned i = 0; i < k->n; i++) {
		if (!uv_is_closing((uv_handle_t *)&k->asked[i])) {
			uv_close((uv_handle_t *)&k->asked[i], NULL);
		}
	}
}

static void asked_cb(uv_stream_t *s, int status)
{
	struct kdc *k = s->data;
	uv_tcp_t *tcp = &k->asked[k->n];

	assert_int_equal(status, 0);
	assert_true(k->n < KV_COUNT(k->asked));
	assert_int_equal(uv_tcp_init(s->loop, tcp), 0);
	assert_int_equal(uv_accept(s, (uv_stream_t *)tcp), 0);
	k->n++;
	k->is_asked = true;
	if (k->hangs_up) {
		hang_up(k);
	}
}

static void spill(const char *name, const void *bytes, size_t n)
{
	FILE *f = fopen(name, "w");

	assert_non_null(f);
	assert_int_equal(fwrite(bytes, 1, n, f), n);
	assert_int_equal(fclose(f), 0);
}

/* The key of joe@KVMIRROR.TEST, so that libkrb5 has something to log in with.
 */
static const char keytab[] =
    "\x05\x02\0\0\0\x37\0\x01\0\x0dKVMIRROR.TEST\0\x03joe\0\0\0\x01"
    "\0\0\0\0\x01\0\x11\0\x10"
    "0123456789abcdef"
    "\0\0\0\x01";

/* Sets up libkrb5 for the server, in `dir`. */
static void kdc_open(struct kdc *k, uv_loop_t *loop, const char *dir)
{
	struct sockaddr_in at;
	int n = sizeof at;
	char name[200], text[400];

	memset(k, 0, sizeof *k);
	assert_int_equal(uv_ip4_addr("127.0.0.1", 0, &at), 0);
	assert_int_equal(uv_tcp_init(loop, &k->listener), 0);
	assert_int_equal(uv_tcp_bind(&k->listener, (struct sockaddr *)&at, 0),
			 0);
	k->listener.data = k;
	assert_int_equal(uv_listen((uv_stream_t *)&k->listener, 64, asked_cb),
			 0);
	assert_int_equal(
	    uv_tcp_getsockname(&k->listener, (struct sockaddr *)&at, &n), 0);
	(void)snprintf(text, sizeof text,
		       "[libdefaults]\ndefault_realm = KVMIRROR.TEST\n"
		       "dns_lookup_kdc = false\ndns_lookup_realm = false\n"
		       "dns_canonicalize_hostname = false\nrdns = false\n"
		       "udp_preference_limit = 1\n[realms]\n"
		       "KVMIRROR.TEST = {\n kdc = 127.0.0.1:%d\n}\n",
		       ntohs(at.sin_port));
	(void)snprintf(name, sizeof name, "%s/krb5.conf", dir);
	spill(name, text, strlen(text));
	assert_int_equal(setenv("KRB5_CONFIG", name, 1), 0);
	(void)snprintf(name, sizeof name, "%s/keytab", dir);
	spill(name, keytab, sizeof keytab - 1);
	assert_int_equal(setenv("KRB5_CLIENT_KTNAME", name, 1), 0);
	assert_int_equal(setenv("KRB5CCNAME", "MEMORY:", 1), 0);
}

/* Begins so many logins, and closes all while the first one hangs. Returns how
 * often the Kerberos server was asked. */
static unsigned close_while_it_hangs(const char *dir, unsigned logins)
{
	struct zk_sasl_login *all[8];
	struct kdc kdc;
	struct world w;

	world_open(&w);
	w.sasl.mech = ZK_SASL_GSSAPI;
	kdc_open(&kdc, &w.loop.uv, dir);
	for (unsigned i = 0; i < logins; i++) {
		assert_int_equal(zk_sasl_login_open(&w.sasl, "localhost",
						    stepped_cb, &w, &all[i],
						    &w.err),
				 KV_OK);
	}
	while (!kdc.is_asked && !w.stepped) {
		(void)uv_run(&w.loop.uv, UV_RUN_ONCE);
	}
	if (w.stepped) {
		fail_msg("the login has ended early: %s", w.err.text);
	}
	for (unsigned i = 0; i < logins; i++) {
		zk_sasl_login_close(all[i]);
	}
	zk_sasl_close(&w.sasl, closed_cb, &w);
	/* The loop turns: only it can end the silence. */
	test_loop_turns(&w.loop, 10);
	assert_false(w.closed);
	hang_up(&kdc);
	test_loop_until(&w.loop, &w.closed);
	assert_false(w.stepped);
	uv_close((uv_handle_t *)&kdc.listener, NULL);
	test_loop_close(&w.loop);
	return kdc.n;
}

/* Closing waits for the call that hangs, and not for the logins behind it. */
static void a_silent_kerberos_server(void **state KV_UNUSED)
{
	const char *tmp = getenv("TMPDIR");
	const char *const files[] = {"krb5.conf", "keytab", ""};
	char dir[128], name[200];
	unsigned one;

	(void)snprintf(dir, sizeof dir, "%s/kvmirror-sasl-XXXXXX",
		       tmp == NULL ? "/tmp" : tmp);
	assert_non_null(mkdtemp(dir));
	one = close_while_it_hangs(dir, 1);
	assert_int_equal(close_while_it_hangs(dir, 8), one);
	for (size_t i = 0; i < KV_COUNT(files); i++) {
		(void)snprintf(name, sizeof name, "%s/%s", dir, files[i]);
		(void)remove(name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    cmocka_unit_test(the_server_has_to_know_the_password),
	    cmocka_unit_test(the_name_of_the_servers_may_be_another),
	    cmocka_unit_test(nonsense_is_refused),
	    cmocka_unit_test(closing_while_the_worker_has_it),
	    cmocka_unit_test(out_of_memory_anywhere),
	    cmocka_unit_test(a_silent_kerberos_server),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
