/* zk_sasl.h: logs in to a server with SASL, through the system's libsasl2.
 *
 *   zk_sasl        the options of a URI: one for each zk_session
 *   zk_sasl_login  one for each connection:
 *
 *     zk_sasl_login_open --worker: libsasl2--> stepped: a message to be sent
 *          the server's answer --> zk_sasl_login_answer --> stepped ...
 *                                                       --> stepped: complete
 *
 * Kerberos asks its own servers for a ticket on the way, and waits for them.
 * libsasl2 therefore runs on a worker.
 */
#ifndef KV_ZK_SASL_H
#define KV_ZK_SASL_H

#include "store/base/sched.h"
#include "store/net/secret.h"

enum zk_sasl_mech { ZK_SASL_NONE, ZK_SASL_DIGEST_MD5, ZK_SASL_GSSAPI };

struct zk_sasl {
	/* Set by the owner */
	struct sched *sched;
	enum zk_sasl_mech mech;
	struct secret user; /* DIGEST-MD5 */
	struct secret password;
	/* What the servers are called: "SERVICE" or "SERVICE/HOST". NULL: what
	 * ZooKeeper's own clients use. */
	char *server;
	/* Set by a login with Kerberos: "NAME@REALM" or "NAME/HOST@REALM". */
	char *principal;
	/* private, see zk_sasl.c */
	struct zk_sasl_library *library;
};

/* Reads the options sasl, user, password and sasl_server into a zero-filled
 * struct with `mech` set. KV_BAD_ARGUMENT, KV_NO_MEMORY. */
int zk_sasl_read(const struct servers_text *t, struct zk_sasl *s,
		 struct kv_err *err) KV_MUSTCHECK;
/* Adds the options to the key that decides which stores can share a connection.
 */
void zk_sasl_key(const struct zk_sasl *s, struct share_key *k);
/* How often user or password were replaced in their files. */
static inline unsigned zk_sasl_changes(const struct zk_sasl *s)
{
	return s->user.n + s->password.n;
}
/* Call this when a server has refused the login that used them after `n`
 * changes. Returns whether there are others, which may have been read from
 * their files just now. */
bool zk_sasl_is_newer(struct zk_sasl *s, unsigned n);
/* Waits until no login uses libsasl2 any more. If a Kerberos server hangs, that
 * takes until libkrb5 gives up the call that waits for it; logins behind that
 * call do not ask the server any more. The loop goes on meanwhile. Then calls
 * `closed`: inside this call when there was no login at all, otherwise
 * later. PRE: all logins are closed. */
void zk_sasl_close(struct zk_sasl *s, void (*closed)(void *ctx), void *ctx);
void zk_sasl_free(struct zk_sasl *s);

/* ---- one login ---- */

struct zk_sasl_step {
	/* Not KV_OK: the login has failed, and why. KV_DENIED: there are no
	 * usable credentials, or the server could not prove who it is. */
	struct kv_err err;
	bool send;	      /* `message` is to be sent; it may be empty */
	struct slice message; /* valid during stepped() */
	bool complete; /* nothing more is expected from the server but its
			  answer to `message`, if that is to be sent */
};

struct zk_sasl_login;

/* Begins to log in to a server. stepped() is called once after this, and once
 * after each zk_sasl_login_answer, always from the loop. On KV_NO_MEMORY it is
 * not called. */
int zk_sasl_login_open(struct zk_sasl *s, const char *host,
		       void (*stepped)(void *ctx,
				       const struct zk_sasl_step *step),
		       void *ctx, struct zk_sasl_login **out,
		       struct kv_err *err) KV_MUSTCHECK;
/* The server's answer to the last message. KV_NO_MEMORY: it was not taken. */
int zk_sasl_login_answer(struct zk_sasl_login *l, struct slice answer,
			 struct kv_err *err) KV_MUSTCHECK;
/* Frees the login. stepped() is not called afterwards. */
void zk_sasl_login_close(struct zk_sasl_login *l);

/* Who logs in, for error texts: "user joe", or "the Kerberos ticket". */
const char *zk_sasl_who(const struct zk_sasl *s, char *buf, size_t cap);

#endif /* KV_ZK_SASL_H */
