/* wire.h: a connection to one server, with or without TLS.
 *
 *   wire_open --> resolve --> connect (each address) --> handshake --> up
 *   wire_send --> [TLS] --> try_write, else write --> drained
 *   read --> [TLS] --> data          any failure --> down, once
 *
 * The functions of struct wire_events are called from the loop, never from
 * inside a function of this header. After `down`, only `closed` comes. Close
 * each wire that was opened, also after `down`.
 */
#ifndef KV_WIRE_H
#define KV_WIRE_H

#include "store/base/sched.h"
#include "store/net/tls.h"

struct wire;

struct wire_events {
	void (*up)(void *ctx); /* connected: wire_send may be called */
	void (*data)(void *ctx, const uint8_t *p, size_t n); /* received */
	void (*drained)(void *ctx); /* wire_send may be called again */
	/* The connection failed or was lost. */
	void (*down)(void *ctx, const struct kv_err *err);
	void (*closed)(void *ctx); /* wire_close has freed the wire */
};

struct wire_params {
	struct sched *sched;
	const char *host; /* name or address */
	const char *port;
	const struct tls_config *tls; /* must last until `closed`; NULL: no
					 TLS */
	uint64_t timeout_ms; /* for connecting; after it, `down` comes */
	const struct wire_events *events;
	void *ctx;
};

/* Starts to connect. `up` or `down` follows. KV_NO_MEMORY, or an error of
 * tls_open(): there is no wire. */
int wire_open(const struct wire_params *p, struct wire **out,
	      struct kv_err *err) KV_MUSTCHECK;

/* Is the last wire_send() still under way? */
bool wire_is_busy(const struct wire *w);

/* Sends bytes. Call it only while connected and not busy. The bytes must not
 * change until wire_is_busy() is false again. */
void wire_send(struct wire *w, const uint8_t *p, size_t n);

/* Closes the connection and frees the wire. Only `closed` is called after this.
 */
void wire_close(struct wire *w);
/* The same, but the kernel also drops what it has yet to deliver. That is not
 * for ZooKeeper, whose last request ends the session. */
void wire_abort(struct wire *w);

#endif /* KV_WIRE_H */
