/* consul_http.h: HTTP calls to whichever server answers: libcurl's multi
 * interface on the libuv loop.
 *
 *   http_start --> [curl multi] <--> sockets, timer of the loop
 *                      |
 *   done, on a later turn of the loop
 *
 * Stores whose URIs name the same servers, base path and secrets share one
 * client.
 *
 * Waiting calls: a call that waits at the server for a change keeps its
 * connection for that time, and a server allows only so many connections to a
 * client address (200 by default). At most HTTP_WAITS_MAX calls wait at a time;
 * more are queued. When many calls wait, each waits only briefly, so that every
 * watch gets its turn. Some connections are always left for calls that do not
 * wait. A server keeps a canceled call until its wait is over, so it counts as
 * waiting until then.
 *
 * Rate limits: a call that the server refuses because of one was not done, and
 * is sent again. From then on calls leave with a gap between them, which grows
 * with refusals and shrinks with answers. A call only fails when nothing got
 * through for the client's timeout.
 *
 * Epochs: connections are kept and used again. The client's `epoch` grows by
 * one whenever a server closes a connection without notice, or a call fails on
 * its way. A call with need_epoch belongs to that epoch: its body is not sent
 * in a later one, and when it is a read that is under way, it fails as soon as
 * the epoch ends.
 *
 * Servers: if a call fails on its way, or its answer means "unavailable"
 * (http_is_unavailable), a new epoch begins at the next server. A single
 * address gets new connections, because a balancer may then choose another
 * member.
 *
 * Errors: a read, or a call that was surely not sent, is tried at the next
 * server. When a call that mutates fails with KV_NOT_REACHABLE, KV_TIMED_OUT or
 * KV_DENIED, the server has surely not done it; when nobody can know, the error
 * is KV_UNKNOWN_OUTCOME. */
#ifndef KV_CONSUL_HTTP_H
#define KV_CONSUL_HTTP_H

#include <curl/curl.h>

#include "store/base/sched.h"
#include "store/base/slice_map.h"
#include "store/base/status.h"
#include "store/consul/client/consul_buf.h"
#include "store/consul/client/consul_line.h"
#include "store/net/resolve.h"
#include "store/net/secret.h"

struct http_socket; /* private to consul_loop.c */

/* So many calls may wait at the server at a time. When HTTP_WAITS_LONG or more
 * do, further ones wait HTTP_WAIT_SHORT_MS at most: see http_wait_ms(). */
#define HTTP_WAITS_MAX 150
#define HTTP_WAITS_LONG 75
#define HTTP_WAIT_SHORT_MS 2000
/* The longest wait. Servers and proxies often end an answer after 30 s. */
#define HTTP_WAIT_LONG_MS 25000
/* A connection that is idle for this long is closed when the next call begins.
 * Otherwise a proxy would close it, which looks like a restart of the server.
 */
#define HTTP_IDLE_S 20L
/* Connections for calls that do not wait: HTTP_CONNECTIONS_MORE while fewer
 * than HTTP_WAITS_LONG calls wait, else HTTP_CONNECTIONS. */
#define HTTP_CONNECTIONS 16
#define HTTP_CONNECTIONS_MORE 32
/* With TLS, so many connections are set up at a time. A server closes one that
 * has sent no request within 5 s (https_handshake_timeout). Handshakes share
 * the processor, so on a slow machine a large number would all be too late, at
 * every attempt. */
#define HTTP_HANDSHAKES 2
/* A server that has just started may not know its tokens yet. So long after a
 * broken connection, a token that was good before does not count as refused. */
#define HTTP_START_MS 15000
/* The longest answer that is collected, unless the call says otherwise. */
#define HTTP_REPLY_MAX ((size_t)16 << 20)

/* How fast reads, or writes, are sent: servers limit them separately. */
struct http_pace {
	uint64_t gap_us;    /* between two calls; 0: no limit is known */
	uint64_t next_us;   /* when the next call may leave */
	uint64_t slowed_ms; /* when the gap last grew */
	uint64_t served_ms; /* when a call was last not refused */
	struct list calls;  /* that wait for their turn */
};

/* Where a server is; see consul_address.c. */
struct http_host {
	bool is_name; /* and not an IP address */
	bool known;   /* `resolved` may be used without a lookup */
	struct resolved resolved;
	/* The connection that closed last had an unreported refusal of our
	 * certificate. */
	bool has_alert;
};

struct http_client {
	struct share share; /* counts the stores that use the client */
	/* Set before http_init; from then on the client frees them. */
	struct sched *sched;
	struct servers servers;
	struct secret token;
	/* User name and password for a proxy in front of Consul; NULL: it needs
	 * none. */
	struct secret user;
	struct secret password;
	/* The path below which that proxy has Consul's API, as "/x"; or NULL.
	 */
	char *base_path;

	struct slice_map elections; /* see consul_withhold.c */

	/* private */
	char **bases;		 /* "http://host:port" of each server */
	struct http_host *hosts; /* of each server */
	size_t cur;		 /* number of the server in use */
	uint64_t epoch;
	uint64_t chosen_epoch; /* the last one for which `cur` was chosen */
	struct roster_watch roster;
	struct list undecided; /* calls that wait for the roster */
	CURLM *multi;
	bool strict; /* a server refuses some names in paths */
	/* The last epoch in which the server has accepted a namespace. */
	uint64_t enterprise_epoch;
	struct sched_timer timer;
	struct sched_task drain; /* collects finished transfers */
	struct list sockets;	 /* open connections (struct http_socket) */
	struct list failed;	 /* calls that could not begin */
	struct list bound;	 /* reads with need_epoch that are under way */
	struct list queued;	 /* calls that may not wait at the server yet */
	unsigned n_queued;
	uint64_t opened_ms;
	/* Until when the server may keep each of the canceled waiting calls. */
	uint64_t abandoned_until_ms[HTTP_WAITS_MAX];
	struct http_pace paces[2]; /* of reads, of writes */
	/* When a rate limit last refused a call; 0: never. */
	uint64_t refused_ms;
	struct sched_timer admit; /* runs admit_next */
	unsigned waits;		  /* calls that wait at the server */
	unsigned short_waits;	  /* those of them that wait briefly */
	bool warned;		  /* that calls had to be queued was logged */
	unsigned polls;		  /* poll handles that are not closed yet */
	uint64_t bytes;	    /* of all bodies received, as packed as they came */
	uint64_t moved_ms;  /* when any call last sent or received something */
	bool served;	    /* a call was answered with success */
	bool is_available;  /* the server in use has shown that it is */
	uint64_t failed_ms; /* when a call last failed on its way; 0: never */
	struct consul_line line; /* estimate for the server in use */
	bool curl_up;		 /* curl_global_init has succeeded */
	bool we_close;		 /* we are closing connections right now */
	void (*closed)(void *ctx);
	void *closed_ctx;
};

/* The headers of an answer. All zeros until they are complete. */
struct http_head {
	bool whole;	/* the empty line that ends the header has come */
	uint64_t index; /* X-Consul-Index; 0: missing, or not a number */
	bool no_leader; /* X-Consul-KnownLeader is false */
	bool closes;	/* "Connection: close" */
	bool filtered;	/* X-Consul-Results-Filtered-By-ACLs is true */
};

/* One call. The caller owns the struct: fill a zeroed one in, pass it to
 * http_start, and leave it alone until `done`. That comes once, on a later turn
 * of the loop, unless http_cancel ends the call before. */
struct http_call {
	struct consul_buf path; /* with its query */
	/* The same question for servers that refuse some names in `path`;
	 * empty: no server refuses this one. */
	struct consul_buf strict_path;
	/* The two paths of a request that is sent instead if the token lacks
	 * the rights for this one, or its name is refused; empty: there is
	 * none. */
	struct {
		struct consul_buf path;
		struct consul_buf strict_path;
	} if_denied;
	struct consul_buf body; /* not empty: the call is a PUT */
	/* The request announces a far larger body than it has. Its connection
	 * cannot be used again, which does not end the epoch. */
	bool oversized;
	bool mutates;
	bool gzip;	     /* the answer may be compressed */
	bool values;	     /* likewise, where line_packs says so */
	uint64_t wait_ms;    /* how long the server may wait for a change */
	uint64_t timeout_ms; /* most time without a byte after that; 0: the
				client's */
	uint64_t need_epoch; /* only in this epoch; 0: in any */
	size_t max_reply;    /* longest reply; 0: HTTP_REPLY_MAX */
	/* NULL: the body is collected in `reply`. Else `data` gets the body of
	 * an answer 200 piece by piece; a status other than KV_OK ends the call
	 * with it. */
	int (*data)(struct http_call *c, const uint8_t *p, size_t n);
	/* Called before another attempt, whose body begins anew; may be NULL.
	 */
	void (*again)(struct http_call *c);
	void (*done)(struct http_call *c);
	void *ctx;
	/* out, set when `done` is called */
	struct kv_err err;
	size_t body_bytes; /* the length that `body` had */
	bool too_long;	   /* the reply is longer than max_reply */
	long code;	   /* the HTTP status, when err is KV_OK */
	struct consul_buf reply;
	struct http_head head;
	uint64_t bytes; /* length of the body, as packed as it came */
	uint64_t epoch; /* epoch of the connection that brought the answer */
	bool sent;	/* the server may have received the request */
	/* private */
	struct http_client *client;
	bool queued;
	bool counted; /* it is one of client->waits */
	CURL *easy;
	struct list link;
	struct list turn;	  /* in http_pace.calls */
	struct list undecided;	  /* in http_client.undecided */
	uint64_t admitted_ms;	  /* when it was first ready to be sent */
	uint64_t sent_ms;	  /* when this attempt began */
	struct curl_slist *lines; /* header lines */
	struct curl_slist *to; /* address to connect to instead of the URL's */
	struct curl_slist *addresses; /* of the server's name */
	struct resolve *lookup;	      /* finds them; NULL: none is under way */
	bool needs_lookup;  /* so this attempt was not allowed to connect */
	bool looked_up;	    /* an attempt of this call has had a lookup */
	unsigned secrets_n; /* http_secrets_n when its secrets were taken */
	bool was_strict;    /* it used strict_path */
	bool probing;	    /* this attempt is the read of place_probe_path */
	size_t body_at;
	size_t attempts;
	size_t server; /* that this attempt goes to */
	uint64_t born;
	int fd;	    /* its connection; below 0: none yet */
	int unsent; /* bytes that the kernel had still to send */
	uint64_t moved_ms;
	struct sched_timer silence;
	int data_status;
	bool wrong_epoch;
	bool going;
	char why[CURL_ERROR_SIZE];
};

int http_init(struct http_client *c, struct kv_err *err) KV_MUSTCHECK;

/* Frees what was set before http_init. Only when http_init was not called, or
 * has failed. */
void http_free(struct http_client *c);

/* Closes all connections and frees what the client has, then calls `closed`, on
 * a later turn of the loop. PRE: no call is under way. */
void http_close(struct http_client *c, void (*closed)(void *ctx), void *ctx);

void http_start(struct http_client *c, struct http_call *call);

/* How long a call should wait at the server for a change: `most`, or less when
 * many calls wait. */
uint64_t http_wait_ms(const struct http_client *c, uint64_t most);

/* Ends a call that is under way: `done` does not come. Then call->sent says
 * whether the server may have received it. Does nothing when no call is under
 * way. */
void http_cancel(struct http_call *call);
bool http_going(const struct http_call *call);

/* Frees the reply. Call it before the struct is used again, and at its end.
 * PRE: the call is not under way. */
void http_call_reset(struct http_call *call);
/* The `data` of a call that needs only the headers. */
int http_drop_body(struct http_call *call, const uint8_t *p, size_t n);

/* Did the server refuse the request in a way that a name in it may explain?
 * Then nothing was done. Call it before http_check. */
bool http_is_refused(const struct http_call *call);
/* Does that refusal show that the server needs every strict_path? */
bool http_demands_strict(const struct http_call *call);

/* Does the answer mean that this server cannot serve, while another one may? */
bool http_is_unavailable(const struct http_call *call);

/* What was too large, if the server or a proxy has answered 413. */
enum http_excess {
	HTTP_EXCESS_NONE,
	HTTP_EXCESS_OPS,
	HTTP_EXCESS_VALUE,
	HTTP_EXCESS_BYTES /* of the whole request */
};
enum http_excess http_excess_of(const struct http_call *call);

/* Did a rate limit refuse the call? Then it was not done. */
bool http_is_limited(const struct http_call *call);
/* Has it refused any call in the last few seconds? */
bool http_is_being_limited(const struct http_client *c);
/* Adjusts the pace after any other answer. */
void http_speed_up(const struct http_call *call);

/* Did the server get as far as checking the token's rights, and deny them? */
bool http_lacks_rights(const struct http_call *call);
/* Has the verifier of the raft log kept the write out of the log? */
bool http_verifier_failed(const struct http_call *call);
/* Has the leader stepped down while it was committing the write? */
bool http_lost_leadership(const struct http_call *call);

/* consul_place.c. Adds the namespace and partition of a transaction's URL to
 * each of its operations. Does nothing to other calls. */
void place_operations(struct http_call *call);
/* Is the call a transaction with a namespace, for a server that is not yet
 * known to have namespaces? */
bool place_needs_probe(const struct http_call *call);
/* Appends the path of the read that finds that out. It has the call's query. */
void place_probe_path(const struct http_call *call, struct consul_buf *b);

/* For http_call.done: returns the status that the answer stands for, and sets
 * call->err to it. KV_OK for 200, and for 404 when `empty_ok` is true. */
int http_check(struct http_call *call, bool empty_ok) KV_MUSTCHECK;

/* Is the text valid in a header line? */
bool http_is_token(const char *s);
/* Makes the header lines of a call. NULL: no memory. */
struct curl_slist *http_lines(const struct http_client *c);
/* How often the secrets were replaced. */
unsigned http_secrets_n(const struct http_client *c);
/* Reads the secrets' files again. Returns whether one has changed; the client
 * uses it from then on. */
bool http_secrets_renew(struct http_client *c);

/* Begins a new epoch: a connection broke, or a call failed on its way.
 * Connections that are still alive belong to the new one. */
void http_raise(struct http_client *c);

#endif /* KV_CONSUL_HTTP_H */
