/* zk_sasl.c: calls libsasl2 on a worker; see zk_sasl.h.
 *
 *   first login: worker_open --> sasl_client_init
 *   each step:   sasl_client_new and _start, or _step --> done, on the loop
 *
 * libsasl2 has states that all its users share: its list of modules, and the
 * DIGEST-MD5 module's memory of earlier logins. Jobs that touch them are
 * exclusive (worker.h). A GSSAPI step is not: it may wait for a Kerberos server
 * for long, and other logins must not wait with it.
 *
 * libsasl2 and its modules stay loaded until the process ends.
 */
#include "store/zookeeper/client/zk_sasl.h"

#include <sasl/sasl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/base/log.h"
#include "store/base/worker.h"

/* The names that ZooKeeper's own clients use. With DIGEST-MD5, the server
 * compares them with its own. */
#define SERVICE "zookeeper"
#define DIGEST_HOST "zk-sasl-md5"

struct zk_sasl_library {
	struct worker *worker;
	struct worker_job init;
	int error; /* of sasl_client_init */
	void (*closed)(void *ctx);
	void *ctx;
};

struct zk_sasl_login {
	struct worker_job job;
	struct zk_sasl *owner; /* valid until `closed` */
	struct zk_sasl_library *library;
	enum zk_sasl_mech mech;
	void (*stepped)(void *ctx, const struct zk_sasl_step *step);
	void *ctx;
	bool busy;	    /* `job` is under way */
	atomic_bool closed; /* written by the loop */

	/* For the worker while busy */
	sasl_conn_t *conn;
	sasl_callback_t callbacks[5];
	char *service;
	char *host;
	char *user;
	sasl_secret_t *password;
	char *answer;
	size_t answer_n;
	struct zk_sasl_step step;
};

/* ---- options ------------------------------------------------------------- */

static bool is_service_name(const char *text)
{
	const char *slash = strchr(text, '/');
	bool empty_service = text[0] == '\0' || text[0] == '/';
	bool empty_host = slash != NULL && slash[1] == '\0';

	return !empty_service && !empty_host && strchr(text, '@') == NULL;
}

/* "SERVICE" or "SERVICE/HOST". The realm follows from the host. */
static int check_server(const struct servers_text *t, const char *server,
			struct kv_err *err)
{
	if (server == NULL || is_service_name(server)) {
		return KV_OK;
	}
	return kv_fail(
	    err, KV_BAD_ARGUMENT,
	    "%s: option sasl_server must be SERVICE or SERVICE/HOST, "
	    "without a realm",
	    t->who);
}

int zk_sasl_read(const struct servers_text *t, struct zk_sasl *s,
		 struct kv_err *err)
{
	int rv;

	s->user = (struct secret){.name = "user", .is_public = true};
	s->password = (struct secret){.name = "password"};
	rv = secret_read(t, &s->user, err);
	if (rv == KV_OK) {
		rv = secret_read(t, &s->password, err);
	}
	if (rv == KV_OK) {
		rv = servers_option(t, "sasl_server", &s->server, err);
	}
	if (rv == KV_OK) {
		rv = check_server(t, s->server, err);
	}
	if (rv != KV_OK) {
		return rv;
	}
	if (s->mech == ZK_SASL_DIGEST_MD5 &&
	    (s->user.text == NULL || s->password.text == NULL)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: sasl=digest-md5 needs the options user and "
			       "password",
			       t->who);
	}
	if (s->mech != ZK_SASL_DIGEST_MD5 &&
	    (s->user.text != NULL || s->password.text != NULL)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the options user and password are for "
			       "sasl=digest-md5; %s",
			       t->who,
			       s->mech == ZK_SASL_GSSAPI
				   ? "Kerberos uses a ticket or a keytab"
				   : "for ACLs of the scheme digest, use the "
				     "option digest");
	}
	return KV_OK;
}

void zk_sasl_key(const struct zk_sasl *s, struct share_key *k)
{
	share_key_num(k, s->mech);
	secret_key(&s->user, k);
	secret_key(&s->password, k);
	share_key_add(k, s->server);
}

void zk_sasl_free(struct zk_sasl *s)
{
	secret_free(&s->user);
	secret_free(&s->password);
	kv_free(s->server);
	kv_free(s->principal);
	s->server = s->principal = NULL;
}

bool zk_sasl_is_newer(struct zk_sasl *s, unsigned n)
{
	bool user = secret_renew(&s->user),
	     password = secret_renew(&s->password);

	return user || password || zk_sasl_changes(s) != n;
}

const char *zk_sasl_who(const struct zk_sasl *s, char *buf, size_t cap)
{
	if (s->mech == ZK_SASL_GSSAPI) {
		return "the Kerberos ticket";
	}
	(void)snprintf(buf, cap, "user %s", s->user.text);
	return buf;
}

/* ---- on the worker ------------------------------------------------------- */

static int on_log(void *ctx KV_UNUSED, int level KV_UNUSED, const char *text)
{
	LOG_DEBUG("libsasl2", LOG_S("line", text));
	return SASL_OK;
}

/* The name to log in with, and the name to act as: the empty one is the same.
 */
static int on_name(void *ctx, int id, const char **out, unsigned *n)
{
	const struct zk_sasl_login *l = ctx;

	*out = id == SASL_CB_AUTHNAME && l->user != NULL ? l->user : "";
	if (n != NULL) {
		*n = (unsigned)strlen(*out);
	}
	return SASL_OK;
}

static int on_password(sasl_conn_t *conn KV_UNUSED, void *ctx, int id KV_UNUSED,
		       sasl_secret_t **out)
{
	const struct zk_sasl_login *l = ctx;

	*out = l->password;
	return l->password == NULL ? SASL_FAIL : SASL_OK;
}

/* A server offers one realm. */
static int on_realm(void *ctx KV_UNUSED, int id KV_UNUSED, const char **offered,
		    const char **out)
{
	*out = offered != NULL && offered[0] != NULL ? offered[0] : "";
	return SASL_OK;
}

#define CALLBACK(id, function, ctx) \
	{id, (int (*)(void))(void (*)(void))(function), ctx}

static void init_work(struct worker_job *job)
{
	static const sasl_callback_t callbacks[] = {
	    CALLBACK(SASL_CB_LOG, on_log, NULL),
	    CALLBACK(SASL_CB_LIST_END, NULL, NULL)};
	struct zk_sasl_library *lib =
	    kv_container_of(job, struct zk_sasl_library, init);

	lib->error = sasl_client_init(callbacks);
}

static const char *mech_name(enum zk_sasl_mech mech)
{
	return mech == ZK_SASL_GSSAPI ? "GSSAPI" : "DIGEST-MD5";
}

/* The part of libsasl2's text that says what happened. For GSSAPI, that stands
 * in brackets behind a general sentence. */
static void explain(struct zk_sasl_login *l, int rc, char *buf, size_t cap)
{
	const char *text = l->conn == NULL ? sasl_errstring(rc, NULL, NULL)
					   : sasl_errdetail(l->conn);
	const char *gssapi = strstr(text, "GSSAPI Error: ");
	const char *detail = gssapi == NULL ? NULL : strstr(gssapi, " (");
	char *end;

	(void)snprintf(buf, cap, "%s", detail == NULL ? text : detail + 2);
	end = detail == NULL ? NULL : strrchr(buf, ')');
	if (end != NULL) {
		*end = '\0';
	}
}

static void fail(struct zk_sasl_login *l, int rc)
{
	struct kv_err *err = &l->step.err;
	bool gssapi = l->mech == ZK_SASL_GSSAPI;
	char text[256];

	explain(l, rc, text, sizeof text);
	if (rc == SASL_NOMEM) {
		(void)kv_fail(err, KV_NO_MEMORY, "SASL: no memory");
	} else if (rc == SASL_NOMECH) {
		(void)kv_fail(err, KV_CALL_NOT_SUPPORTED,
			      "SASL: libsasl2 has no module for %s: install "
			      "%s",
			      mech_name(l->mech),
			      gssapi ? "libsasl2-modules-gssapi-mit"
				     : "libsasl2-modules");
	} else if (!gssapi) {
		(void)kv_fail(err, KV_DENIED, "SASL: %s", text);
	} else if (strstr(text, "Cannot contact any KDC") != NULL) {
		(void)kv_fail(err, KV_NOT_REACHABLE, "Kerberos: %s", text);
	} else {
		(void)kv_fail(err, KV_DENIED,
			      "Kerberos: %s: is there a ticket (kinit, klist) "
			      "or a keytab (KRB5_CLIENT_KTNAME), and does the "
			      "realm know %s/%s?",
			      text, l->service, l->host);
	}
}

static int start(struct zk_sasl_login *l, const char **out, unsigned *n)
{
	static const sasl_security_properties_t no_layer = {.max_ssf = 0};
	const char *mech = NULL;
	int rc = l->library->error;

	if (rc == SASL_OK) {
		rc = sasl_client_new(l->service, l->host, NULL, NULL,
				     l->callbacks, 0, &l->conn);
	}
	if (rc == SASL_OK) {
		rc = sasl_setprop(l->conn, SASL_SEC_PROPS, &no_layer);
	}
	if (rc == SASL_OK) {
		rc = sasl_client_start(l->conn, mech_name(l->mech), NULL, out,
				       n, &mech);
	}
	if (rc == SASL_CONTINUE && l->mech == ZK_SASL_DIGEST_MD5) {
		/* libsasl2 may offer to continue an earlier login. Java's
		 * servers do not understand that. An empty message begins a new
		 * one. */
		*n = 0;
	}
	return rc;
}

static void step_work(struct worker_job *job)
{
	struct zk_sasl_login *l =
	    kv_container_of(job, struct zk_sasl_login, job);
	const char *out = NULL;
	unsigned n = 0;
	int rc;

	l->step = (struct zk_sasl_step){.send = false};
	if (atomic_load(&l->closed)) {
		/* While a Kerberos server hangs, such logins pile up behind the
		 * one that waits for it. */
		return;
	}
	if (l->conn == NULL) {
		rc = start(l, &out, &n);
	} else {
		rc = sasl_client_step(l->conn, l->answer, (unsigned)l->answer_n,
				      NULL, &out, &n);
	}
	if (rc != SASL_OK && rc != SASL_CONTINUE) {
		fail(l, rc);
		return;
	}
	l->step.complete = rc == SASL_OK;
	l->step.send = rc == SASL_CONTINUE || n > 0;
	l->step.message = slice_of(n > 0 ? out : "", n);
}

/* ---- on the loop --------------------------------------------------------- */

static void free_login(struct zk_sasl_login *l)
{
	if (l->conn != NULL) {
		sasl_dispose(&l->conn);
	}
	if (l->password != NULL) {
		explicit_bzero(l->password->data, l->password->len);
		kv_free(l->password);
	}
	kv_free(l->service);
	kv_free(l->host);
	kv_free(l->user);
	kv_free(l->answer);
	kv_free(l);
}

static void note_principal(struct zk_sasl_login *l)
{
	const void *name;

	if (l->mech == ZK_SASL_GSSAPI && l->step.complete &&
	    sasl_getprop(l->conn, SASL_USERNAME, &name) == SASL_OK) {
		kv_free(l->owner->principal);
		l->owner->principal = kv_strdup(name);
	}
}

static void step_done(struct worker_job *job)
{
	struct zk_sasl_login *l =
	    kv_container_of(job, struct zk_sasl_login, job);

	l->busy = false;
	if (atomic_load(&l->closed)) {
		free_login(l);
	} else {
		note_principal(l);
		l->stepped(l->ctx, &l->step);
	}
}

static void submit(struct zk_sasl_login *l)
{
	PRE(!l->busy);
	l->busy = true;
	l->job.work = step_work;
	l->job.done = step_done;
	if (l->mech == ZK_SASL_GSSAPI) {
		worker_submit(l->library->worker, &l->job);
	} else {
		worker_submit_exclusive(l->library->worker, &l->job);
	}
}

static void init_done(struct worker_job *job KV_UNUSED)
{
}

/* Opens the worker, if there is none. False: no memory, or no threads. */
static bool open_library(struct zk_sasl *s)
{
	struct zk_sasl_library *lib;

	if (s->library != NULL) {
		return true;
	}
	lib = kv_calloc(1, sizeof *lib);
	if (lib == NULL) {
		return false;
	}
	lib->worker = worker_open(s->sched, "sasl");
	if (lib->worker == NULL) {
		kv_free(lib);
		return false;
	}
	lib->init.work = init_work;
	lib->init.done = init_done;
	worker_submit_exclusive(lib->worker, &lib->init);
	s->library = lib;
	return true;
}

static void library_closed(void *ctx)
{
	struct zk_sasl_library *lib = ctx;
	void (*closed)(void *ctx) = lib->closed;
	void *closed_ctx = lib->ctx;

	kv_free(lib);
	closed(closed_ctx);
}

void zk_sasl_close(struct zk_sasl *s, void (*closed)(void *ctx), void *ctx)
{
	struct zk_sasl_library *lib = s->library;

	s->library = NULL;
	if (lib == NULL) {
		closed(ctx);
		return;
	}
	lib->closed = closed;
	lib->ctx = ctx;
	worker_close(lib->worker, library_closed, lib);
}

/* Copies what the worker needs, as the options may change meanwhile. False: no
 * memory. */
static bool copy_options(struct zk_sasl_login *l, const struct zk_sasl *s,
			 const char *host)
{
	const char *server = s->server == NULL ? SERVICE : s->server;
	const char *slash = strchr(server, '/');
	size_t n = slash == NULL ? strlen(server) : (size_t)(slash - server);

	if (slash != NULL) {
		host = slash + 1;
	} else if (l->mech == ZK_SASL_DIGEST_MD5) {
		host = DIGEST_HOST;
	}
	l->service = kv_memdup(server, n);
	l->host = kv_strdup(host);
	if (l->service == NULL || l->host == NULL) {
		return false;
	}
	if (l->mech == ZK_SASL_GSSAPI) {
		return true;
	}
	n = strlen(s->password.text);
	l->user = kv_strdup(s->user.text);
	l->password = kv_calloc(1, sizeof *l->password + n);
	if (l->user == NULL || l->password == NULL) {
		return false;
	}
	l->password->len = n;
	memcpy(l->password->data, s->password.text, n);
	return true;
}

int zk_sasl_login_open(struct zk_sasl *s, const char *host,
		       void (*stepped)(void *ctx,
				       const struct zk_sasl_step *step),
		       void *ctx, struct zk_sasl_login **out,
		       struct kv_err *err)
{
	struct zk_sasl_login *l = kv_calloc(1, sizeof *l);
	const sasl_callback_t callbacks[] = {
	    CALLBACK(SASL_CB_USER, on_name, l),
	    CALLBACK(SASL_CB_AUTHNAME, on_name, l),
	    CALLBACK(SASL_CB_PASS, on_password, l),
	    CALLBACK(SASL_CB_GETREALM, on_realm, l),
	    CALLBACK(SASL_CB_LIST_END, NULL, NULL)};

	PRE(s->mech != ZK_SASL_NONE);
	if (l != NULL) {
		l->owner = s;
		l->mech = s->mech;
		l->stepped = stepped;
		l->ctx = ctx;
		memcpy(l->callbacks, callbacks, sizeof callbacks);
	}
	if (l == NULL || !copy_options(l, s, host) || !open_library(s)) {
		if (l != NULL) {
			free_login(l);
		}
		return kv_fail(err, KV_NO_MEMORY,
			       "SASL: no memory (or threads) to log in");
	}
	l->library = s->library;
	submit(l);
	*out = l;
	return KV_OK;
}

int zk_sasl_login_answer(struct zk_sasl_login *l, struct slice answer,
			 struct kv_err *err)
{
	char *copy = kv_memdup(answer.p, answer.n);

	if (copy == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "SASL: no memory to log in");
	}
	kv_free(l->answer);
	l->answer = copy;
	l->answer_n = answer.n;
	submit(l);
	return KV_OK;
}

void zk_sasl_login_close(struct zk_sasl_login *l)
{
	PRE(!atomic_load(&l->closed));
	atomic_store(&l->closed, true);
	if (!l->busy) {
		free_login(l);
	}
}
