/* tls.h: the client side of a TLS session. It does no network I/O: the caller
 * moves the bytes between it and the socket.
 *
 *   socket --> tls_feed --> [OpenSSL] --> tls_read --> protocol
 *   socket <-- tls_drain <-- [OpenSSL] <-- tls_write <-- protocol
 *
 * The certificate files are read for each connection. A renewed certificate is
 * used without a restart.
 */
#ifndef KV_TLS_H
#define KV_TLS_H

#include "store/base/slice.h"
#include "store/base/status.h"

#define TLS_CLEAR_TEXT_ADVICE \
	"if it is a clear text port, remove the final s from the scheme"

/* All strings may be NULL. */
struct tls_config {
	char *ca;	   /* PEM file of trusted CAs; NULL: the system's */
	char *cert;	   /* client certificate (chain), PEM file */
	char *key;	   /* its private key, PEM file */
	char *server_name; /* the name that the server's certificate must have;
			      NULL: the host of the endpoint */
	bool skip_verify;
	/* The protocol that the server must agree to use ("h2"), or NULL. */
	const char *alpn;
};

struct tls;

/* Starts a session with the server `host`. KV_BAD_ARGUMENT: a file cannot be
 * used. */
int tls_open(const struct tls_config *c, const char *host, struct tls **out,
	     struct kv_err *err) KV_MUSTCHECK;
void tls_free(struct tls *t);

/* The common name in the first certificate of a PEM file, in the arena. NULL:
 * it has none, the file cannot be read, or memory is out. */
char *tls_common_name(const char *cert, struct arena *a) KV_MUSTCHECK;

/* Takes the bytes that came from the socket. False: memory is out. */
bool tls_feed(struct tls *t, const uint8_t *p, size_t n) KV_MUSTCHECK;

enum tls_progress { TLS_WAITS, TLS_UP, TLS_FAILED };

/* Continues the handshake. Call it after each tls_feed() until it returns
 * TLS_UP: then the session can be used. TLS_FAILED: err says why. */
enum tls_progress tls_handshake(struct tls *t, struct kv_err *err) KV_MUSTCHECK;

/* Decrypts bytes into buf. Returns their number; 0: there are none yet; -1: the
 * session has ended, and err says why. */
ptrdiff_t tls_read(struct tls *t, uint8_t *buf, size_t cap,
		   struct kv_err *err) KV_MUSTCHECK;

/* Encrypts all bytes and keeps them for tls_drain(). Only after TLS_UP. */
int tls_write(struct tls *t, const uint8_t *p, size_t n,
	      struct kv_err *err) KV_MUSTCHECK;

/* The number of encrypted bytes that are ready to be sent. */
size_t tls_pending(const struct tls *t);
/* Moves up to cap of these bytes to buf, and returns how many. */
size_t tls_drain(struct tls *t, uint8_t *buf, size_t cap);

#endif /* KV_TLS_H */
