/* web.h: answers HTTP requests on the event loop. libmicrohttpd reads and
 * writes them; nothing here knows what is asked.
 *
 *   connection --web_take--> headers --> check() --> body --> ask()
 *                                                               |
 *                                    answer <--web_answer------+ now or later
 *
 * What clients can use up is bounded: connections, the size of a body, and the
 * bytes of answers that nobody reads. At a bound the connection that has been
 * idle for longest is closed, so that idle ones never keep a request out.
 */
#ifndef KV_WEB_H
#define KV_WEB_H

#include "store/base/sched.h"
#include "store/base/slice.h"
#include "store/base/status.h"

#define WEB_JSON "application/json"

struct web;
struct web_request;

struct web_params {
	struct sched *sched;
	unsigned max_connections;
	size_t max_body;
	/* PEM texts. cert NULL: no TLS. client_ca may be NULL. They may be
	 * freed after web_open. */
	const char *cert;
	const char *key;
	const char *client_ca;
	/* The headers have come. It may refuse the request with web_answer
	 * before the body is read, and does nothing else. */
	void (*check)(struct web_request *q, void *ctx);
	/* The whole request has come. It is answered by one call of
	 * web_answer, in this call or later on the loop. */
	void (*ask)(struct web_request *q, void *ctx);
	/* The last call, after web_close. */
	void (*closed)(void *ctx);
	void *ctx;
};

/* KV_BAD_ARGUMENT: the certificate and the key do not fit. KV_NO_MEMORY: no
 * file descriptors are left. */
int web_open(const struct web_params *p, struct web **out,
	     struct kv_err *err) KV_MUSTCHECK;

/* Takes over a connected socket. It is closed also after a failure. */
void web_take(struct web *h, int fd);

/* Closes all connections that are idle, to get their file descriptors back. */
void web_drop_idle(struct web *h);

/* Ends it. Idle connections are closed at once; others get their answer, but
 * at most 2 s. With `now` all are closed in this call. On a later turn of the
 * loop it calls `closed`, and `h` is freed. */
void web_close(struct web *h, bool now);

/* ---- a request. Its method, path and body are valid until web_answer. So are
 * headers and arguments, but those must not be read after web_close. */

const char *web_method(const struct web_request *q);
/* As it was sent, with its %XX and without the query. */
const char *web_path(const struct web_request *q);
/* NULL: there is no such header. */
const char *web_header(const struct web_request *q, const char *name);
/* An argument of the query, as it was sent with its %XX; '+' is a space
 * already. False: it is not there. */
bool web_arg(const struct web_request *q, const char *name, struct slice *out);
struct slice web_body(const struct web_request *q);
/* Has the client shown a certificate that a CA of `client_ca` has signed? */
bool web_has_client_cert(const struct web_request *q);

struct web_reply {
	unsigned status;
	const char *type; /* Content-Type */
	void *text;	  /* from kv_malloc; web_answer takes it over */
	size_t n;
	/* One more header; NULL: none. */
	const char *name;
	const char *value;
};

/* Answers the request, which is invalid afterwards. */
void web_answer(struct web_request *q, const struct web_reply *r);

#endif /* KV_WEB_H */
