/* servers.h: the servers that a URI names, and the options for reaching them.
 * All network backends use this.
 *
 *   URI: endpoints, options --servers_read--> struct servers
 *   servers_key          which stores can share a connection
 *   servers_choose       which server a new connection goes to
 *   servers_unreachable  one error from the last errors of all servers
 */
#ifndef KV_SERVERS_H
#define KV_SERVERS_H

#include "store/base/options.h"
#include "store/base/roster.h"
#include "store/base/share.h"
#include "store/net/tls.h"

/* The options that servers_read() needs, for a backend's table of options. */
#define SERVERS_ROW(name, type, initial, help) \
	{name, type, initial, NULL, false, help}
#define SERVERS_OPTIONS                                                      \
	SERVERS_ROW("ca", OPTION_PEM, NULL,                                  \
		    "PEM file of the CAs that may have signed the server's " \
		    "certificate (default: the system's)"),                  \
	    SERVERS_ROW("cert", OPTION_PEM, NULL,                            \
			"PEM file of the client certificate; reloaded for "  \
			"each connection"),                                  \
	    SERVERS_ROW(                                                     \
		"key", OPTION_PEM, NULL,                                     \
		"PEM file of its private key (default: the cert file)"),     \
	    SERVERS_ROW("server_name", OPTION_STR, NULL,                     \
			"name that the server's certificate must contain "   \
			"(default: the endpoint's host)"),                   \
	    SERVERS_ROW("insecure_skip_verify", OPTION_BOOL, "no",           \
			"accept any server certificate"),                    \
	    SERVERS_ROW("timeout_ms", OPTION_MS, "10000",                    \
			"time limit for a call, including connecting; in "   \
			"milliseconds, or with a unit: 10s")

/* For a backend that copies no ACLs. */
#define SERVERS_ACLS_OPTION                                                  \
	{"acls",                                                             \
	 OPTION_ENUM,                                                        \
	 NULL,                                                               \
	 "open",                                                             \
	 false,                                                              \
	 "open: copy from a source with a login, although this server lets " \
	 "everybody read"}

struct net_server {
	char *host;
	char *port;
	size_t listed; /* its place in the URI */
	/* The last error, set by the backend; KV_OK: none. */
	struct kv_err last;
};

struct servers {
	struct net_server *all;
	size_t n;
	bool use_tls;
	struct tls_config tls; /* owns its strings, except alpn */
	uint64_t timeout_ms;   /* for a call, including the connect */
	struct roster *roster; /* or NULL */
};

/* The parts of a URI that servers_read() needs. It owns none of them. */
struct servers_text {
	const char *who; /* the backend's name, for error texts */
	const struct option_row *rows;
	const struct option_value *given;
	size_t n_given;
	char *const *endpoints; /* as in uri.h */
	size_t n_endpoints;
	const char *default_port;
	const char *scheme;	/* of the URI: "etcd" */
	const char *tls_scheme; /* the scheme that means TLS: "etcds" */
	const char *alpn;	/* see tls.h; or NULL */
	/* The URI is only checked, perhaps on another machine: certificates are
	 * not read, and there are no warnings. */
	bool only_check;
	struct roster *roster; /* of the store; or NULL */
};

/* Reads endpoints and options into *out, and checks them: options must fit
 * together, and the certificate files must be readable. Free *out with
 * servers_free(). On KV_BAD_ARGUMENT, KV_DENIED and KV_NO_MEMORY it is empty.
 */
int servers_read(const struct servers_text *text, struct servers *out,
		 struct kv_err *err) KV_MUSTCHECK;

/* Logs a warning, once, if somebody on the network could read or change the
 * traffic: credentials are sent without encryption, or the server's certificate
 * is not checked. */
void servers_warn(const struct servers_text *text, const struct servers *s,
		  bool credentials);

/* Gets the value of a text option. *out is a new string (free it with kv_free),
 * or NULL if there is none. */
int servers_option(const struct servers_text *text, const char *name,
		   char **out, struct kv_err *err) KV_MUSTCHECK;

/* Frees what it owns, and leaves it empty. */
void servers_free(struct servers *s);

/* Adds the endpoints and all options that were read to the key that decides
 * which stores can share a connection (see share.h). */
void servers_key(const struct servers *s, struct share_key *k);

enum servers_choice {
	SERVERS_CHOSEN,
	SERVERS_WAIT, /* ask again when a roster_watch is notified */
	SERVERS_NONE  /* no server may be used: see servers_unreachable() */
};

/* Call this before each new connection. Moves *at, an index of s->all, on to
 * the next server that the roster admits, unless it admits that one. */
enum servers_choice servers_choose(const struct servers *s, size_t *at);
enum roster_standing servers_standing(const struct servers *s, size_t at);
/* Must connections to this server end? Then sets *why. */
bool servers_is_shunned(const struct servers *s, size_t at, struct kv_err *why);

/* Sets err to KV_NOT_REACHABLE, with the last error of every server. If all
 * servers failed with the same code, for example KV_DENIED, that code is used.
 * Returns the code. */
int servers_unreachable(const struct servers *s, const char *who,
			struct kv_err *err);

/* How long to wait for a connection to one server, so that a call has time to
 * try others. */
uint64_t servers_connect_ms(const struct servers *s);

#endif /* KV_SERVERS_H */
