/* endpoint.c: the agent's HTTP endpoint: health, metrics, status, commands,
 * and the page for people.
 *
 *   request --> check_cb: may it come in here? --> ask_cb --> api_ask
 *
 * A listener and what its requests need are one `struct entrance`. It is freed
 * when the listener has closed.
 */
#include "agent/admin/endpoint.h"

#include <errno.h>
#include <strings.h>
#include <unistd.h>

#include "agent/admin/access.h"
#include "agent/admin/api.h"
#include "agent/admin/file_text.h"
#include "agent/admin/listener.h"
#include "agent/admin/local_socket.h"
#include "agent/admin/tcp_socket.h"
#include "agent/context/text/topic.h"
#include "store/base/files/secret_file.h"
#include "store/base/text/file_encoding.h"
#include "store/base/text/host.h"

enum kind { LOCAL, ADMIN, HEALTH, KINDS };

static const char *const names[KINDS] = {"admin.socket", "admin.listen",
					 "health.listen"};

struct entrance {
	struct endpoint *endpoint;
	enum kind kind;
	struct conf_listen conf;
	bool loopback; /* ADMIN */
	struct file_text token;
	struct local_socket local; /* LOCAL */
	struct listener *listener;
};

struct endpoint {
	struct endpoint_params p;
	struct api api;
	struct entrance *listeners[KINDS]; /* NULL: closed */
	struct conf_listen admin, health;
	struct kv_err refused; /* what is wrong with the configuration */
};

struct endpoint_change {
	struct conf_listen admin, health;
	struct entrance *fresh[KINDS];
	bool changed[KINDS];
};

/* ---- requests ---- */

/* Reads the token's file. Warns of a token that no request can carry, as
 * clients only hear that theirs is wrong. */
static int read_token(struct entrance *d, struct kv_err *err)
{
	int status = file_text_read(&d->token, err);
	char *text = d->token.text;
	size_t n = 0;

	if (text == NULL) {
		return status;
	}
	if (encoding_make_string(text, (size_t)d->token.seen.st_size, err) !=
	    KV_OK) {
		file_text_clear(&d->token);
		return kv_wrap(err, "%s", d->token.path);
	}
	while (text[n] > ' ' && text[n] <= '~') {
		n++;
	}
	if (n == 0 || strchr("\r\n", text[n]) == NULL) {
		LOG_WARN("no client can send this token: the file must begin "
			 "with the token, in ASCII and without spaces",
			 LOG_S("file", d->token.path));
	}
	return KV_OK;
}

/* The token as the file has it now. NULL: there is none. */
static const char *token_of(struct entrance *d)
{
	struct kv_err err = {0};

	if (file_text_changed(&d->token)) {
		if (read_token(d, &err) == KV_OK) {
			LOG_INFO("token reloaded",
				 LOG_S("file", d->token.path));
			topic_say("Reloaded the token in %s.", d->token.path);
		} else {
			LOG_WARN("no token is valid now",
				 LOG_S("error", err.text));
		}
	}
	return d->token.text;
}

static unsigned check_admin(struct entrance *d, const struct web_request *q,
			    enum api_right right, struct kv_err *err)
{
	struct access_rules rules = {
	    .conf = &d->conf, .loopback = d->loopback, .token = token_of(d)};
	struct access_request r = {.right = right,
				   .host = web_header(q, "Host"),
				   .authorization =
				       web_header(q, "Authorization"),
				   .client_cert = web_has_client_cert(q)};

	return access_check(&rules, &r, err);
}

static bool is_json(const char *type)
{
	return type != NULL &&
	       strncasecmp(type, WEB_JSON, sizeof WEB_JSON - 1) == 0 &&
	       strchr("; \t", type[sizeof WEB_JSON - 1]) != NULL;
}

static void check_cb(struct web_request *q, void *ctx)
{
	struct entrance *d = ctx;
	struct kv_err err = {0};
	unsigned status = 0;
	bool known;
	const struct api_path *row =
	    api_find(web_method(q), web_path(q), &known);
	enum api_right right = row == NULL ? API_READ : row->right;

	if (d->kind == HEALTH && right != API_PROBE) {
		api_error(q, 404, "only probes and metrics are served here");
		return;
	}
	if (d->kind == ADMIN) {
		status = check_admin(d, q, right, &err);
	}
	if (status != 0) {
		api_error(q, status, "%s", err.text);
	} else if (right == API_COMMAND &&
		   !is_json(web_header(q, "Content-Type"))) {
		api_error(q, 415, "expected Content-Type: " WEB_JSON);
	}
}

static void ask_cb(struct web_request *q, void *ctx)
{
	struct entrance *d = ctx;

	api_ask(&d->endpoint->api, q);
}

/* ---- listeners ---- */

static void free_entrance(void *ctx)
{
	struct entrance *d = ctx;

	file_text_clear(&d->token);
	conf_listen_clear(&d->conf);
	kv_free(d);
}

static int listen_local(struct entrance *d, int *fd, struct kv_err *err)
{
	int status = local_socket_open(&d->local, d->conf.socket,
				       d->endpoint->p.state_path, err);

	*fd = d->local.fd;
	return status;
}

/* Does the listener listen at this address already? */
static bool listens_at(const struct entrance *d, const char *address)
{
	char text[TCP_ADDRESS_MAX];

	return strcmp(d->conf.listen, address) == 0 ||
	       strcmp(tcp_socket_address(listener_fd(d->listener), text),
		      address) == 0;
}

/* If `old` has the same address, its socket goes on listening. */
static int listen_tcp(struct entrance *d, const struct entrance *old, int *fd,
		      struct kv_err *err)
{
	d->loopback =
	    host_is_loopback(host_split(slice_str(d->conf.listen)).host);
	if (old == NULL || !listens_at(old, d->conf.listen)) {
		return tcp_socket_open(d->conf.listen, fd, err);
	}
	*fd = dup(listener_fd(old->listener));
	return *fd >= 0 ? KV_OK
			: kv_fail(err, KV_NO_MEMORY, "cannot listen: %s",
				  strerror(errno));
}

static void log_open(const struct entrance *d)
{
	char address[TCP_ADDRESS_MAX];

	if (d->kind == LOCAL) {
		LOG_DEBUG("listening", LOG_S("listener", names[d->kind]),
			  LOG_S("path", d->local.path));
		return;
	}
	LOG_INFO("listening", LOG_S("listener", names[d->kind]),
		 LOG_S("address",
		       tcp_socket_address(listener_fd(d->listener), address)));
	topic_say("Listening on %s (%s).", address, names[d->kind]);
	if (d->kind == ADMIN && !d->loopback && d->conf.cert_file == NULL) {
		LOG_WARN(
		    "admin.listen has no TLS: anyone who can see the traffic "
		    "can read the token; set cert_file and key_file");
	}
}

static int open_listener(struct entrance *d, const struct entrance *old,
			 struct kv_err *err)
{
	struct listener_params p = {.sched = agent_sched(d->endpoint->p.agent),
				    .name = names[d->kind],
				    .conf = &d->conf,
				    .check = check_cb,
				    .ask = ask_cb,
				    .closed = free_entrance,
				    .ctx = d};
	int status;

	status = read_token(d, err);
	if (status != KV_OK) {
		return kv_wrap(err, "token_file");
	}
	if (d->token.path != NULL) {
		secret_file_check("admin", "token_file", d->token.path);
	}
	status = d->kind == LOCAL ? listen_local(d, &p.fd, err)
				  : listen_tcp(d, old, &p.fd, err);
	if (status != KV_OK) {
		return status;
	}
	status = listener_open(&p, &d->listener, err);
	if (status != KV_OK) {
		local_socket_remove(&d->local);
		(void)close(p.fd);
	}
	return status;
}

/* Is the listener wanted? Without a setting there is a unix socket, too. */
static bool is_wanted(enum kind kind, const struct conf_listen *conf)
{
	return kind == LOCAL
		   ? conf->socket == NULL || strcmp(conf->socket, "none") != 0
		   : conf->listen != NULL;
}

/* Opens a listener with a copy of its settings. *out is NULL when none is
 * wanted.
 */
static int open_entrance(struct endpoint *e, enum kind kind,
			 const struct conf_listen *conf, struct entrance **out,
			 struct kv_err *err)
{
	/* The other settings are for TCP. */
	struct conf_listen local = {.socket = conf->socket};
	struct entrance *d;
	int status;

	*out = NULL;
	if (!is_wanted(kind, conf)) {
		return KV_OK;
	}
	d = kv_calloc(1, sizeof *d);
	d->endpoint = e;
	d->kind = kind;
	d->local.fd = -1;
	conf_listen_copy(kind == LOCAL ? &local : conf, &d->conf);
	d->token.path = d->conf.token_file;
	status = open_listener(d, e->listeners[kind], err);
	if (status == KV_OK) {
		*out = d;
		log_open(d);
		return KV_OK;
	}
	free_entrance(d);
	if (kind == LOCAL && conf->socket == NULL) {
		LOG_WARN("no admin socket", LOG_S("reason", err->text));
		kv_err_clear(err);
		return KV_OK;
	}
	return kv_wrap(err, "%s", names[kind]);
}

static void close_entrance(struct entrance *d, bool now)
{
	if (d != NULL) {
		local_socket_remove(&d->local);
		listener_close(d->listener, now);
	}
}

/* Writes down where the unix socket is, for `status` and `ctl`. */
static void note_local(struct endpoint *e)
{
	struct entrance *d = e->listeners[LOCAL];
	struct kv_err err = {0};

	if (d != NULL &&
	    local_socket_note(&d->local, e->p.state_path, &err) != KV_OK) {
		LOG_WARN("status and ctl will not find the admin socket",
			 LOG_S("socket", d->local.path),
			 LOG_S("reason", err.text));
	}
}

/* ---- changes ---- */

void endpoint_abort(struct endpoint_change *c)
{
	if (c == NULL) {
		return;
	}
	for (int i = 0; i < KINDS; i++) {
		close_entrance(c->fresh[i], true);
	}
	conf_listen_clear(&c->admin);
	conf_listen_clear(&c->health);
	kv_free(c);
}

/* Does the unix socket stay where it is with this setting? */
static bool same_socket(const struct endpoint *e, const char *path)
{
	const struct entrance *d = e->listeners[LOCAL];
	const char *old = e->admin.socket;

	if (path == NULL) {
		return old == NULL;
	}
	return (old != NULL && strcmp(path, old) == 0) ||
	       (d != NULL && strcmp(path, d->local.path) == 0);
}

int endpoint_prepare(struct endpoint *e, const struct conf_listen *admin,
		     const struct conf_listen *health,
		     struct endpoint_change **out, struct kv_err *err)
{
	struct endpoint_change *c = kv_calloc(1, sizeof *c);
	int status = KV_OK;

	*out = NULL;
	c->changed[LOCAL] = !same_socket(e, admin->socket);
	c->changed[ADMIN] = !conf_listen_eq(&e->admin, admin);
	c->changed[HEALTH] = !conf_listen_eq(&e->health, health);
	conf_listen_copy(admin, &c->admin);
	conf_listen_copy(health, &c->health);
	for (int i = 0; i < KINDS && status == KV_OK; i++) {
		if (c->changed[i]) {
			status = open_entrance(e, (enum kind)i,
					       i == HEALTH ? health : admin,
					       &c->fresh[i], err);
		}
	}
	if (status != KV_OK) {
		endpoint_abort(c);
		return status;
	}
	*out = c;
	return KV_OK;
}

void endpoint_commit(struct endpoint *e, struct endpoint_change *c)
{
	for (int i = 0; i < KINDS; i++) {
		if (c->changed[i]) {
			close_entrance(e->listeners[i], false);
			e->listeners[i] = c->fresh[i];
			c->fresh[i] = NULL;
		}
	}
	if (c->changed[LOCAL] && e->api.ready) {
		note_local(e);
	}
	conf_listen_clear(&e->admin);
	conf_listen_clear(&e->health);
	e->admin = c->admin;
	e->health = c->health;
	kv_free(c);
}

/* ---- open, close ---- */

int endpoint_open(const struct endpoint_params *p, struct endpoint **out,
		  struct kv_err *err)
{
	struct endpoint *e = kv_calloc(1, sizeof *e);
	int status = KV_OK;

	*out = NULL;
	e->p = *p;
	e->p.admin = e->p.health = NULL; /* the caller's */
	e->api = (struct api){
	    .agent = p->agent,
	    .process = {.started_ms = sched_wall(agent_sched(p->agent)),
			.state = p->state_path,
			.config = p->conf_path},
	    .admin = &e->admin,
	    .reload = p->reload,
	    .ctx = p->ctx};
	endpoint_loaded(e, NULL);
	conf_listen_copy(p->admin, &e->admin);
	conf_listen_copy(p->health, &e->health);
	for (int i = 0; i < KINDS && status == KV_OK; i++) {
		status = open_entrance(e, (enum kind)i,
				       i == HEALTH ? p->health : p->admin,
				       &e->listeners[i], err);
	}
	if (status != KV_OK) {
		endpoint_close(e);
		return status;
	}
	*out = e;
	return KV_OK;
}

void endpoint_ready(struct endpoint *e)
{
	e->api.ready = true;
	note_local(e);
}

void endpoint_loaded(struct endpoint *e, const struct kv_err *refused)
{
	e->api.config.config_ok = refused == NULL;
	e->api.process.config_error = NULL;
	if (refused != NULL) {
		e->refused = *refused;
		e->api.process.config_error = e->refused.text;
	} else {
		e->api.config.config_ms = sched_wall(agent_sched(e->p.agent));
	}
}

void endpoint_drain(struct endpoint *e)
{
	e->api.draining = true;
}

void endpoint_close(struct endpoint *e)
{
	if (e == NULL) {
		return;
	}
	for (int i = 0; i < KINDS; i++) {
		close_entrance(e->listeners[i], true);
	}
	conf_listen_clear(&e->admin);
	conf_listen_clear(&e->health);
	kv_free(e);
}
