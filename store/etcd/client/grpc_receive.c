/* grpc_receive.c: the callbacks of nghttp2 for the frames that the server
 * sends.
 *
 *   DATA    --> grpc_feed --> message
 *   HEADERS --> the call's code and text
 *   the end of a stream --> done
 *
 * nghttp2 calls these functions, so they must not send. flush() in grpc.c does
 * that afterwards.
 */
#include <stdio.h>

#include "store/base/log.h"
#include "store/base/text/decimal.h"
#include "store/etcd/client/grpc_impl.h"
#include "store/net/client_cert.h"

/* The longest time between two PINGs. */
#define PING_MOST_MS (3600u * 1000)

static enum grpc_end end_of_failed_feed(enum grpc_feed fed)
{
	switch (fed) {
	case GRPC_FEED_TOO_BIG:
		return GRPC_END_TOO_BIG;
	case GRPC_FEED_NO_MEMORY:
		return GRPC_END_NO_MEMORY;
	default:
		return GRPC_END_LOST;
	}
}

static int on_data(nghttp2_session *session, uint8_t flags KV_UNUSED,
		   int32_t id, const uint8_t *p, size_t n, void *user KV_UNUSED)
{
	struct grpc_call *call =
	    nghttp2_session_get_stream_user_data(session, id);
	struct slice in = slice_of(p, n);
	enum grpc_feed fed;
	uint8_t *message;
	size_t size;

	(void)nghttp2_session_consume_connection(session, n);
	if (call == NULL || call->received == NULL) {
		(void)nghttp2_session_consume_stream(session, id, n);
	}
	if (call != NULL) {
		call->moved = call->g->heard;
	}
	while (call != NULL && in.n > 0) {
		fed = grpc_feed(&call->in, &in);
		if (fed == GRPC_FEED_MORE) {
			break;
		}
		if (fed == GRPC_FEED_MESSAGE) {
			message = grpc_inbox_take(&call->in, &size);
			call->message(call, message, size);
			/* `message` may have canceled the call. */
			call =
			    nghttp2_session_get_stream_user_data(session, id);
			continue;
		}
		call->announced = call->in.body_n;
		(void)nghttp2_session_set_stream_user_data(session, id, NULL);
		(void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id,
						NGHTTP2_CANCEL);
		(void)snprintf(call->text, sizeof call->text,
			       "the answer is not a gRPC message");
		grpc_end_call(call, end_of_failed_feed(fed));
		return 0;
	}
	if (call != NULL && call->received != NULL) {
		call->received(call);
	}
	return 0;
}

static bool is_name(const uint8_t *name, size_t n, const char *want)
{
	return n == strlen(want) && memcmp(name, want, n) == 0;
}

static int small_number(const uint8_t *p, size_t n)
{
	uint64_t v;

	return decimal_parse(slice_of(p, n), &v) && v <= INT16_MAX ? (int)v
								   : -1;
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
		     const uint8_t *name, size_t name_n, const uint8_t *value,
		     size_t n, uint8_t flags KV_UNUSED, void *user KV_UNUSED)
{
	struct grpc_call *call =
	    nghttp2_session_get_stream_user_data(session, frame->hd.stream_id);

	if (call == NULL) {
		return 0;
	}
	if (is_name(name, name_n, ":status")) {
		call->http_status = small_number(value, n);
	} else if (is_name(name, name_n, "grpc-status")) {
		call->code = small_number(value, n);
		call->has_status = call->code >= 0;
	} else if (is_name(name, name_n, "grpc-message")) {
		grpc_decode_text(slice_of(value, n), call->text,
				 sizeof call->text);
	}
	return 0;
}

/* The server has ended the stream: ends the call with the reason. */
static void close_call(struct grpc_call *call, uint32_t error_code)
{
	if (call->has_status) {
		grpc_finish_call(call, GRPC_END_STATUS);
		return;
	}
	if (error_code == NGHTTP2_REFUSED_STREAM) {
		(void)snprintf(call->text, sizeof call->text,
			       "the server refused the call");
		grpc_finish_call(call, GRPC_END_REFUSED);
		return;
	}
	(void)snprintf(call->text, sizeof call->text,
		       "the server dropped the call (%s)",
		       nghttp2_http2_strerror(error_code));
	grpc_finish_call(call, GRPC_END_LOST);
}

static int on_stream_close(nghttp2_session *session, int32_t id,
			   uint32_t error_code, void *user KV_UNUSED)
{
	struct grpc_call *call =
	    nghttp2_session_get_stream_user_data(session, id);

	if (call != NULL) {
		close_call(call, error_code);
	}
	return 0;
}

/* Closes our side of the stream, and ends the call. */
static void close_early(struct grpc_call *call)
{
	nghttp2_session *session = call->g->session;

	(void)nghttp2_session_set_stream_user_data(session, call->id, NULL);
	(void)nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, call->id,
					NGHTTP2_NO_ERROR);
	close_call(call, NGHTTP2_NO_ERROR);
}

static void take_http_status(const struct grpc *g, struct grpc_call *call)
{
	struct kv_err err;

	call->has_status = true;
	call->code = call->http_status;
	(void)kv_fail(&err, KV_NOT_REACHABLE, "%s answers with HTTP status %d",
		      g->authority, call->http_status);
	/* nginx completes the handshake with any client certificate, and then
	 * refuses each request. It never answers 400 for a dead server. */
	if (call->http_status == 400 && g->tls != NULL) {
		call->code = HTTP_CLIENT_REFUSED;
		client_cert_explain(g->tls->cert, &err);
	}
	(void)snprintf(call->text, sizeof call->text, "%.*s",
		       (int)sizeof call->text - 1, err.text);
}

/* A gRPC server always answers with HTTP status 200. Any other comes from a
 * proxy, and is followed by a web page. */
static void on_headers(struct grpc *g, int32_t id)
{
	struct grpc_call *call =
	    nghttp2_session_get_stream_user_data(g->session, id);

	if (call == NULL || call->http_status <= 200) {
		return;
	}
	if (!call->has_status) {
		take_http_status(g, call);
	}
	close_early(call);
}

/* The server will send nothing more on this stream. If our side is still open
 * (it is a watch, or the server did not read the whole request), closes it and
 * ends the call. */
static void on_end_of_stream(struct grpc *g, int32_t id)
{
	struct grpc_call *call =
	    nghttp2_session_get_stream_user_data(g->session, id);

	if (call == NULL || (!call->stream && call->sent)) {
		return; /* on_stream_close follows */
	}
	close_early(call);
}

/* The server complains about too many PINGs: its --grpc-keepalive-min-time is
 * longer than *ping_ms. Doubles that time, but only once if several connections
 * get the complaint. */
static void ping_less(struct grpc *g)
{
	if (*g->ping_ms == g->pinged_ms && *g->ping_ms < PING_MOST_MS) {
		*g->ping_ms *= 2;
		LOG_INFO("etcd wants fewer PINGs",
			 LOG_S("server", g->authority),
			 LOG_U("seconds", *g->ping_ms / 1000));
	}
}

static void on_goaway(struct grpc *g, const nghttp2_goaway *frame)
{
	struct kv_err err;
	char why[64];

	g->goaway = true;
	grpc_decode_text(slice_of(frame->opaque_data, frame->opaque_data_len),
			 why, sizeof why);
	if (strcmp(why, "too_many_pings") == 0) {
		ping_less(g);
	}
	(void)kv_fail(&err, KV_NOT_REACHABLE,
		      "%s: the server is closing the connection (%s%s%s)",
		      g->authority, nghttp2_http2_strerror(frame->error_code),
		      why[0] == '\0' ? "" : ": ", why);
	/* The server still answers its calls. After an error, or if there are
	 * no calls, the connection can end now. */
	if (frame->error_code != NGHTTP2_NO_ERROR || list_empty(&g->calls)) {
		grpc_note_trouble(g, &err);
	}
}

static int on_frame(nghttp2_session *session KV_UNUSED,
		    const nghttp2_frame *frame, void *user)
{
	struct grpc *g = user;

	if (frame->hd.type == NGHTTP2_HEADERS) {
		on_headers(g, frame->hd.stream_id);
	}
	if (frame->hd.type == NGHTTP2_GOAWAY) {
		on_goaway(g, &frame->goaway);
	} else if (frame->hd.type == NGHTTP2_PING &&
		   (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0 && !g->closing) {
		grpc_delay_answer(g, frame->ping.opaque_data);
	} else if (frame->hd.type == NGHTTP2_SETTINGS && !g->up &&
		   (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0) {
		g->up = true;
		sched_timer_stop(&g->alive);
		if (!g->closing) {
			g->events->up(g->ctx);
		}
	} else if ((frame->hd.type == NGHTTP2_HEADERS ||
		    frame->hd.type == NGHTTP2_DATA) &&
		   (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
		on_end_of_stream(g, frame->hd.stream_id);
	}
	return 0;
}

/* ---- the session --------------------------------------------------------- */

/* The memory functions for nghttp2. nghttp2 does not report every allocation
 * that fails, and then a request could wait forever. So after any failed
 * allocation the connection is closed. */
static void *note_null(struct grpc *g, void *p)
{
	g->no_memory |= p == NULL;
	return p;
}

static void *ng_malloc(size_t n, void *g)
{
	return note_null(g, kv_malloc(n));
}

static void ng_free(void *p, void *g KV_UNUSED)
{
	kv_free(p);
}

static void *ng_calloc(size_t n, size_t size, void *g)
{
	return note_null(g, kv_calloc(n, size));
}

static void *ng_realloc(void *p, size_t n, void *g)
{
	return note_null(g, kv_realloc(p, n));
}

int grpc_session_new(struct grpc *g)
{
	nghttp2_session_callbacks *callbacks = NULL;
	nghttp2_option *option = NULL;
	nghttp2_mem mem = {g, ng_malloc, ng_free, ng_calloc, ng_realloc};
	int rv;

	rv = nghttp2_session_callbacks_new(&callbacks);
	if (rv != 0) {
		return KV_NO_MEMORY;
	}
	rv = nghttp2_option_new(&option);
	if (rv != 0) {
		nghttp2_session_callbacks_del(callbacks);
		return KV_NO_MEMORY;
	}
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
								  on_data);
	nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
	nghttp2_session_callbacks_set_on_stream_close_callback(callbacks,
							       on_stream_close);
	nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks,
							     on_frame);
	nghttp2_option_set_no_auto_window_update(option, 1);
	nghttp2_option_set_no_auto_ping_ack(option, 1);
	nghttp2_option_set_no_closed_streams(option, 1);
	rv = nghttp2_session_client_new3(&g->session, callbacks, g, option,
					 &mem);
	nghttp2_option_del(option);
	nghttp2_session_callbacks_del(callbacks);
	return rv == 0 ? KV_OK : KV_NO_MEMORY;
}
