/* site_http.c: the admin socket. It takes the place of libcurl below
 * agent/cli/admin_client.c, and of the sockets and the HTTP server below
 * agent/admin/endpoint.c.
 *
 *   curl_easy_perform --> an event of the agent's loop --> check, ask
 *          ^-- wakes up <------------------------------- web_answer
 *
 * As on a real socket, a frozen agent takes a request when it thaws, even if
 * the client has given up by then.
 */
#define CURL_DISABLE_TYPECHECK
#include <curl/curl.h>
#include <stdarg.h>

#include "agent/admin/listener.h"
#include "agent/admin/local_socket.h"
#include "site_int.h"

struct listener {
	struct listener_params p;
	struct process *process;
	struct list requests; /* that have no answer yet */
	struct sched_task closed;
};

/* In the site's region, because it may outlive either process. */
struct web_request {
	struct list link;
	struct sim_event arrival;
	struct listener *listener;
	struct process *client; /* NULL: it waits no longer */
	const char *path, *query;
	struct slice body; /* p is NULL for a GET */
	bool has_ended;
	unsigned status; /* 0: the connection was closed */
	struct slice answer;
};

static void end_request(struct web_request *q)
{
	list_remove(&q->link);
	q->has_ended = true;
	if (q->client != NULL) {
		q->client->wake_ms = 0;
	}
}

/* ---- agent/admin/local_socket.h ---- */

int local_socket_open(struct local_socket *s, const char *path KV_UNUSED,
		      const char *state_path KV_UNUSED, struct kv_err *err)
{
	struct machine *m = site_current()->machine;

	if (m->listener != NULL) {
		return kv_fail(err, KV_KEY_EXISTS, "a process listens at %s",
			       m->socket_path);
	}
	*s = (struct local_socket){.fd = -1, .path = m->socket_path};
	return KV_OK;
}

int local_socket_note(struct local_socket *s KV_UNUSED,
		      const char *state_path KV_UNUSED,
		      struct kv_err *err KV_UNUSED)
{
	site_current()->is_ready = true;
	return KV_OK;
}

void local_socket_remove(struct local_socket *s KV_UNUSED)
{
}

/* ---- agent/admin/listener.h ---- */

int listener_open(const struct listener_params *p, struct listener **out,
		  struct kv_err *err KV_UNUSED)
{
	struct listener *l = kv_calloc(1, sizeof *l);

	l->p = *p;
	l->process = site_current();
	list_init(&l->requests);
	l->process->machine->listener = l;
	*out = l;
	return KV_OK;
}

int listener_fd(const struct listener *l KV_UNUSED)
{
	return -1;
}

static void close_connections(struct listener *l)
{
	struct list *first;

	l->process->machine->listener = NULL;
	while ((first = list_first(&l->requests)) != NULL) {
		struct web_request *q =
		    kv_container_of(first, struct web_request, link);

		sim_event_stop(&q->arrival);
		end_request(q);
	}
}

static void closed_run(struct sched_task *task)
{
	struct listener *l = kv_container_of(task, struct listener, closed);

	l->p.closed(l->p.ctx);
	kv_free(l);
}

void listener_close(struct listener *l, bool now KV_UNUSED)
{
	close_connections(l);
	l->closed.run = closed_run;
	sched_post(l->p.sched, &l->closed);
}

void http_drop(struct process *p)
{
	struct listener *l = p->machine->listener;

	if (l != NULL && l->process == p) {
		close_connections(l);
	}
}

/* ---- agent/admin/web.h ---- */

const char *web_method(const struct web_request *q)
{
	return q->body.p == NULL ? "GET" : "POST";
}

const char *web_path(const struct web_request *q)
{
	return q->path;
}

const char *web_header(const struct web_request *q KV_UNUSED, const char *name)
{
	return strcmp(name, "Content-Type") == 0 ? WEB_JSON : NULL;
}

bool web_arg(const struct web_request *q, const char *name, struct slice *out)
{
	size_t n = strlen(name);

	for (const char *at = q->query; *at != '\0';) {
		size_t length = strcspn(at, "&");

		if (strncmp(at, name, n) == 0 && at[n] == '=') {
			*out = slice_of(at + n + 1, length - n - 1);
			return true;
		}
		at += at[length] == '&' ? length + 1 : length;
	}
	return false;
}

struct slice web_body(const struct web_request *q)
{
	return q->body;
}

bool web_has_client_cert(const struct web_request *q KV_UNUSED)
{
	return false;
}

void web_answer(struct web_request *q, const struct web_reply *r)
{
	struct region *region = &site_current()->machine->site->region;

	PRE(!q->has_ended);
	q->status = r->status;
	q->answer = region_dup(region, slice_of(r->text, r->n));
	kv_free(r->text);
	end_request(q);
}

static void arrive(struct sim_event *e)
{
	struct web_request *q = kv_container_of(e, struct web_request, arrival);
	const struct listener_params *p = &q->listener->p;

	p->check(q, p->ctx);
	if (!q->has_ended) {
		p->ask(q, p->ctx);
	}
}

/* ---- libcurl ---- */

struct transfer {
	const char *url, *body;
	long timeout_ms;
	curl_write_callback receive;
	void *receive_ctx;
	long status;
};

WRAPPED(CURL *, curl_easy_init, void);
CURL *__wrap_curl_easy_init(void)
{
	return kv_calloc(1, sizeof(struct transfer));
}

WRAPPED(void, curl_easy_cleanup, CURL *curl);
void __wrap_curl_easy_cleanup(CURL *curl)
{
	kv_free(curl);
}

WRAPPED(void, curl_easy_reset, CURL *curl);
void __wrap_curl_easy_reset(CURL *curl)
{
	*(struct transfer *)curl = (struct transfer){0};
}

WRAPPED(CURLcode, curl_easy_setopt, CURL *curl, CURLoption option, ...);
CURLcode __wrap_curl_easy_setopt(CURL *curl, CURLoption option, ...)
{
	struct transfer *t = curl;
	va_list args;

	va_start(args, option);
	if (option == CURLOPT_URL) {
		t->url = va_arg(args, const char *);
	} else if (option == CURLOPT_POSTFIELDS) {
		t->body = va_arg(args, const char *);
	} else if (option == CURLOPT_TIMEOUT_MS) {
		t->timeout_ms = va_arg(args, long);
	} else if (option == CURLOPT_WRITEFUNCTION) {
		t->receive = va_arg(args, curl_write_callback);
	} else if (option == CURLOPT_WRITEDATA) {
		t->receive_ctx = va_arg(args, void *);
	}
	va_end(args);
	return CURLE_OK;
}

WRAPPED(CURLcode, curl_easy_getinfo, CURL *curl, CURLINFO info, ...);
CURLcode __wrap_curl_easy_getinfo(CURL *curl, CURLINFO info, ...)
{
	const struct transfer *t = curl;
	va_list args;

	PRE(info == CURLINFO_RESPONSE_CODE || info == CURLINFO_OS_ERRNO);
	va_start(args, info);
	*va_arg(args, long *) = info == CURLINFO_RESPONSE_CODE ? t->status : 0;
	va_end(args);
	return CURLE_OK;
}

static struct web_request *send_request(struct process *client,
					const struct transfer *t)
{
	struct site *s = client->machine->site;
	struct listener *l = client->machine->listener;
	struct web_request *q = region_alloc(&s->region, sizeof *q);
	const char *path = strchr(t->url + strlen("http://"), '/');
	size_t n = strcspn(path, "?");

	q->listener = l;
	q->client = client;
	q->path = (const char *)region_dup(&s->region, slice_of(path, n)).p;
	path += path[n] == '?' ? n + 1 : n;
	q->query = (const char *)region_dup(&s->region, slice_str(path)).p;
	if (t->body != NULL) {
		q->body = region_dup(&s->region, slice_str(t->body));
		client->has_posted = true;
	}
	list_init(&q->link);
	list_push_back(&l->requests, &q->link);
	q->arrival.fire = arrive;
	q->arrival.what = "request";
	sim_event_start(sim_sched_of(l->p.sched), &q->arrival, true,
			sim_below(&s->rand, 3));
	return q;
}

WRAPPED(CURLcode, curl_easy_perform, CURL *curl);
CURLcode __wrap_curl_easy_perform(CURL *curl)
{
	struct process *p = site_current();
	struct transfer *t = curl;
	struct web_request *q;

	if (p->machine->listener == NULL) {
		return CURLE_COULDNT_CONNECT;
	}
	q = send_request(p, t);
	process_wait(PROCESS_SLEEPS,
		     site_now(p->machine->site) + (uint64_t)t->timeout_ms);
	q->client = NULL;
	if (!q->has_ended) {
		return CURLE_OPERATION_TIMEDOUT;
	}
	if (q->status == 0) {
		return CURLE_GOT_NOTHING;
	}
	t->status = (long)q->status;
	(void)t->receive((char *)q->answer.p, 1, q->answer.n, t->receive_ctx);
	return CURLE_OK;
}
