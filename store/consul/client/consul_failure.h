/* consul_failure.h: sets the error of a call that got no answer.
 * consul_answer.c has the errors that a server reports. */
#ifndef KV_CONSUL_FAILURE_H
#define KV_CONSUL_FAILURE_H

#include "store/consul/client/consul_http.h"

/* The epoch that the call needs has ended. */
void failure_set_epoch(struct http_call *call);
/* Is the answer the page with which nginx refuses a client certificate? Pass
 * CURLE_HTTP_RETURNED_ERROR to failure_translate() then. */
bool failure_is_certificate_page(const struct http_call *call);
/* Call this when curl closes a connection to that server. */
void failure_note_close(struct http_client *c, size_t server);
/* Sets call->err for curl's code. */
void failure_translate(struct http_call *call, CURLcode rc);
/* When a write may have reached the server, and there is no answer, nobody
 * knows whether it was done. */
void failure_set_outcome(struct http_call *call);

#endif /* KV_CONSUL_FAILURE_H */
