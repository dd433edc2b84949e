/* listener.c: one listening socket of the agent.
 *
 *   listening socket --accept--> renew() --web_take--> the newest web server
 */
#include "agent/admin/listener.h"

#include <errno.h>
#include <gnutls/gnutls.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>
#include <uv.h>

#include "agent/admin/file_text.h"
#include "agent/context/text/topic.h"
#include "store/base/files/secret_file.h"
#include "store/base/log.h"

#define BODY_MAX 65536
#define CONNECTIONS_MAX 64
/* A listener uses at most 1/FILES_SHARE of the process's file descriptors. */
#define FILES_SHARE 16
#define PAUSE_MS 500
/* So many connections are accepted before the loop does something else. */
#define ACCEPT_MAX 16

struct listener {
	struct listener_params p;
	struct web *web;
	struct file_text cert, key, client_ca;
	uv_poll_t poll;
	uv_timer_t pause;
	unsigned open; /* handles, and web servers that are not closed yet */
};

static void part_closed(struct listener *d)
{
	d->open--;
	if (d->open == 0) {
		d->p.closed(d->p.ctx);
		kv_free(d);
	}
}

static void handle_closed_cb(uv_handle_t *handle)
{
	part_closed(handle->data);
}

static void web_closed_cb(void *ctx)
{
	part_closed(ctx);
}

/* ---- the web server and its certificate ---- */

static void check_cb(struct web_request *q, void *ctx)
{
	struct listener *d = ctx;

	d->p.check(q, d->p.ctx);
}

static void ask_cb(struct web_request *q, void *ctx)
{
	struct listener *d = ctx;

	d->p.ask(q, d->p.ctx);
}

static gnutls_datum_t datum(struct file_text *f)
{
	return (gnutls_datum_t){.data = (unsigned char *)f->text,
				.size = (unsigned)strlen(f->text)};
}

/* Tries the files out: libmicrohttpd does not say what is wrong with them. */
static int check_pem(struct listener *d, struct kv_err *err)
{
	gnutls_certificate_credentials_t c;
	gnutls_datum_t cert = datum(&d->cert), key = datum(&d->key);
	int rv = gnutls_certificate_allocate_credentials(&c);

	if (rv != GNUTLS_E_SUCCESS) {
		return kv_fail(err, KV_NO_MEMORY, "no memory");
	}
	rv = gnutls_certificate_set_x509_key_mem(c, &cert, &key,
						 GNUTLS_X509_FMT_PEM);
	if (rv < 0) {
		(void)kv_fail(err, KV_BAD_ARGUMENT,
			      "cert_file %s, key_file %s: %s", d->cert.path,
			      d->key.path, gnutls_strerror(rv));
	} else if (d->client_ca.path != NULL) {
		gnutls_datum_t ca = datum(&d->client_ca);

		rv = gnutls_certificate_set_x509_trust_mem(c, &ca,
							   GNUTLS_X509_FMT_PEM);
		if (rv <= 0) {
			(void)kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "client_ca_file %s contains no certificate",
			    d->client_ca.path);
		}
	}
	gnutls_certificate_free_credentials(c);
	return err->status;
}

static int read_files(struct listener *d, struct kv_err *err)
{
	int status = file_text_read(&d->cert, err);

	if (status == KV_OK) {
		status = file_text_read(&d->key, err);
	}
	if (status == KV_OK) {
		status = file_text_read(&d->client_ca, err);
	}
	if (status != KV_OK || d->cert.path == NULL) {
		return status;
	}
	secret_file_check("admin", "key_file", d->key.path);
	return check_pem(d, err);
}

static unsigned max_connections(void)
{
	struct rlimit files;

	if (getrlimit(RLIMIT_NOFILE, &files) != 0 ||
	    files.rlim_cur / FILES_SHARE >= CONNECTIONS_MAX) {
		return CONNECTIONS_MAX;
	}
	return (unsigned)KV_MAX(files.rlim_cur / FILES_SHARE, 4);
}

/* Starts a web server with what the files hold now. */
static int open_web(struct listener *d, struct web **out, struct kv_err *err)
{
	struct web_params p = {.sched = d->p.sched,
			       .max_connections = max_connections(),
			       .max_body = BODY_MAX,
			       .check = check_cb,
			       .ask = ask_cb,
			       .closed = web_closed_cb,
			       .ctx = d};
	int status = read_files(d, err);

	if (status == KV_OK) {
		p.cert = d->cert.text;
		p.key = d->key.text;
		p.client_ca = d->client_ca.text;
		status = web_open(&p, out, err);
	}
	file_text_clear(&d->cert);
	file_text_clear(&d->key);
	file_text_clear(&d->client_ca);
	return status;
}

/* Replaces the web server if a file has changed. */
static void renew(struct listener *d)
{
	struct web *fresh;
	struct kv_err err = {0};

	if (!file_text_changed(&d->cert) && !file_text_changed(&d->key) &&
	    !file_text_changed(&d->client_ca)) {
		return;
	}
	if (open_web(d, &fresh, &err) != KV_OK) {
		if (err.status == KV_NO_MEMORY) {
			d->cert.seen = (struct stat){
			    0}; /* no file descriptors: try again */
		}
		LOG_WARN("certificate not reloaded, keeping the old one",
			 LOG_S("listen", d->p.name), LOG_S("error", err.text));
		return;
	}
	LOG_INFO("certificate reloaded", LOG_S("listen", d->p.name));
	topic_say("Reloaded the certificate of %s.", d->p.name);
	web_close(d->web, false);
	d->web = fresh;
	d->open++;
}

/* ---- connections ---- */

static void poll_cb(uv_poll_t *poll, int status, int events);

static void pause_cb(uv_timer_t *timer)
{
	struct listener *d = timer->data;

	(void)uv_poll_start(&d->poll, UV_READABLE, poll_cb);
}

/* accept failed. Does it make sense to go on at once? */
static bool may_go_on(struct listener *d, int errnum)
{
	if (errnum == EAGAIN || errnum == EWOULDBLOCK) {
		return false;
	}
	if (errnum == EMFILE || errnum == ENFILE || errnum == ENOBUFS ||
	    errnum == ENOMEM) {
		LOG_WARN_ONCE("admin endpoint: cannot accept connections",
			      LOG_S("listen", d->p.name),
			      LOG_S("error", strerror(errnum)));
		web_drop_idle(d->web);
		(void)uv_poll_stop(&d->poll);
		(void)uv_timer_start(&d->pause, pause_cb, PAUSE_MS, 0);
		return false;
	}
	return true; /* the client has gone */
}

static void poll_cb(uv_poll_t *poll, int status KV_UNUSED, int events KV_UNUSED)
{
	struct listener *d = poll->data;
	int i, fd;

	renew(d);
	for (i = 0; i < ACCEPT_MAX; i++) {
		fd = accept4(d->p.fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
		if (fd >= 0) {
			web_take(d->web, fd);
		} else if (!may_go_on(d, errno)) {
			return;
		}
	}
}

static void no_closed(void *ctx KV_UNUSED)
{
}

static void close_handles(struct listener *d)
{
	uv_close((uv_handle_t *)&d->poll, handle_closed_cb);
	uv_close((uv_handle_t *)&d->pause, handle_closed_cb);
}

int listener_open(const struct listener_params *p, struct listener **out,
		  struct kv_err *err)
{
	struct listener *d = kv_calloc(1, sizeof *d);
	uv_loop_t *loop = sched_uv(p->sched);
	int status;

	*out = NULL;
	d->p = *p;
	d->cert.path = p->conf->cert_file;
	d->key.path = p->conf->key_file;
	d->client_ca.path = p->conf->client_ca_file;
	if (uv_poll_init(loop, &d->poll, p->fd) != 0) {
		kv_free(d);
		return kv_fail(err, KV_NO_MEMORY, "cannot watch a socket");
	}
	(void)uv_timer_init(loop, &d->pause);
	d->poll.data = d;
	d->pause.data = d;
	d->open = 2;
	/* Neither keeps the program from ending. */
	uv_unref((uv_handle_t *)&d->poll);
	uv_unref((uv_handle_t *)&d->pause);
	status = open_web(d, &d->web, err);
	if (status != KV_OK) {
		d->p.closed = no_closed;
		close_handles(d);
		return status;
	}
	d->open++;
	(void)uv_poll_start(&d->poll, UV_READABLE, poll_cb);
	*out = d;
	return KV_OK;
}

int listener_fd(const struct listener *d)
{
	return d->p.fd;
}

void listener_close(struct listener *d, bool now)
{
	(void)uv_poll_stop(&d->poll);
	(void)close(d->p.fd);
	close_handles(d);
	web_close(d->web, now);
}
