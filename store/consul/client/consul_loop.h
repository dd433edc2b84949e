/* consul_loop.h: what consul_http.c, consul_transfer.c, consul_silence.c,
 * consul_loop.c, consul_address.c and consul_admit.c call of each other. */
#ifndef KV_CONSUL_LOOP_H
#define KV_CONSUL_LOOP_H

#include "store/consul/client/consul_http.h"

/* Lets the client open, watch and close the sockets of the call. */
void loop_watch_sockets(struct http_call *call);

/* Returns the epoch of the connection that the call used. */
uint64_t loop_epoch_of(const struct http_call *call);

/* Notes that we are about to end the call before its answer, and with it the
 * connection. Its end must not count as a break by the server, even when curl
 * closes it later. */
void loop_leave(const struct http_call *call);

/* Notes that the answer under way is announced as the last on its connection.
 * Proxies do that after some number of requests, and it is no break. */
void loop_expect_close(const struct http_call *call);

/* Ends the idle connections to the server of a failed call, except those that
 * have worked since it was sent. A balancer keeps each at the same member. */
void loop_drop_idle(const struct http_call *call);

/* Notes that the call's connection has brought an answer. */
void loop_note_answer(const struct http_call *call);

/* http_finished: curl has ended the transfer; the call ends, or is tried again.
 * http_failed: the call could not begin, and ends. Its `done` may start other
 * calls. */
void http_finished(struct http_call *call, CURLcode rc);
void http_failed(struct http_call *call);

/* Sets how many connections curl may open: one for each call that waits at the
 * server, and some for all others. With TLS, see HTTP_HANDSHAKES. */
void loop_set_limit(struct http_client *c);

/* Has the server closed the connection? */
bool loop_peer_left(curl_socket_t fd);

/* Ends the connections to addresses that the server's name no longer has. curl
 * would go on using them, and each would have to time out. */
void loop_drop_moved(struct http_client *c, size_t server);

/* Prepares c->hosts. False: no memory. */
bool address_init(struct http_client *c) KV_MUSTCHECK;
/* Gives the attempt to curl, if necessary after a lookup of at most
 * `timeout_ms`. False: no memory. */
bool address_submit(struct http_call *call, uint64_t timeout_ms) KV_MUSTCHECK;
/* The server accepts connections, but does not serve: the next attempt prefers
 * another address of its name. */
void address_avoid(const struct http_call *call);
/* The attempt has failed on its way: the next one looks the name up again. */
void address_failed(struct http_call *call, CURLcode rc);
/* Frees what address_submit has added to the call. */
void address_release(struct http_call *call);

/* Sets up call->easy. A failure is left in call->data_status. */
void http_set_options(struct http_call *call);
/* The time for a lookup, and for connecting: each server gets an equal part. */
uint64_t http_connect_ms(const struct http_client *c);

/* curl has got the attempt: starts the timer that ends a silent call. */
void http_submitted(struct http_call *call);
/* Notes that bytes were sent or received. */
void http_note_moved(struct http_call *call);

/* Starts an attempt. When that fails, the call ends later. */
void http_send(struct http_call *call);
/* Lets the call fail with its `err` on a later turn of the loop. */
void http_fail_later(struct http_call *call);

/* Sends a new call as soon as the server's limits allow. */
void admit_call(struct http_call *call);
/* Sends the calls whose turn has come. */
void admit_next(struct http_client *c);
/* A rate limit has refused the call. True: it will be sent again. False: it has
 * failed, and its `err` is set. */
bool admit_refused(struct http_call *call);
/* Notes that a call is given up while the server waits for a change. */
void admit_abandon(const struct http_call *call);
/* How many calls wait at the server, abandoned ones included. */
unsigned admit_waits(const struct http_client *c);

/* May the call go to client->cur now? If not, either call->err says why, or the
 * call is sent again when the roster has a verdict. */
bool admit_server(struct http_call *call);
void admit_roster_cb(struct sched_task *task);

#endif /* KV_CONSUL_LOOP_H */
