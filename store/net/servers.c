/* servers.c: the servers of a URI and the options for reaching them; see
 * servers.h. */
#include "store/net/servers.h"

#include <stdio.h>
#include <string.h>

#include "store/base/files/secret_file.h"
#include "store/base/log.h"
#include "store/base/mem.h"
#include "store/base/text/host.h"
#include "store/net/secret.h"

#define TIMEOUT_MAX_MS ((uint64_t)3600 * 1000)
#define CONNECT_MIN_MS ((uint64_t)250)
#define CONNECT_MAX_MS ((uint64_t)5000)

/* ---- reading ------------------------------------------------------------- */

int servers_option(const struct servers_text *t, const char *name, char **out,
		   struct kv_err *err)
{
	return option_text(t->rows, t->given, t->n_given, name, out, err);
}

static int read_options(const struct servers_text *t, struct servers *s,
			struct kv_err *err)
{
	const struct {
		const char *name;
		char **out;
	} texts[] = {{"ca", &s->tls.ca},
		     {"cert", &s->tls.cert},
		     {"key", &s->tls.key},
		     {"server_name", &s->tls.server_name}};
	int rv = KV_OK;
	size_t i;

	for (i = 0; i < KV_COUNT(texts) && rv == KV_OK; i++) {
		rv = servers_option(t, texts[i].name, texts[i].out, err);
	}
	if (rv == KV_OK) {
		rv = option_bool(t->rows, t->given, t->n_given,
				 "insecure_skip_verify", &s->tls.skip_verify,
				 err);
	}
	if (rv == KV_OK) {
		rv = option_uint(t->rows, t->given, t->n_given, "timeout_ms",
				 &s->timeout_ms, err);
	}
	return rv;
}

/* Checks options that depend on each other. */
static int check_options(const struct servers_text *t, const struct servers *s,
			 struct kv_err *err)
{
	const struct tls_config *c = &s->tls;
	bool any = c->ca != NULL || c->cert != NULL || c->key != NULL ||
		   c->server_name != NULL || c->skip_verify;

	if (any && !s->use_tls) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: ca, cert, key, server_name and "
			       "insecure_skip_verify are for the scheme %s",
			       t->who, t->tls_scheme);
	}
	if (c->key != NULL && c->cert == NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: option key needs option cert", t->who);
	}
	if (!IN(1, s->timeout_ms, TIMEOUT_MAX_MS)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: option timeout_ms must be from 1 to %llu",
			       t->who, (unsigned long long)TIMEOUT_MAX_MS);
	}
	return KV_OK;
}

/* Checks the certificate files now, so that errors appear at the start and not
 * at the first call. */
static int check_files(const struct servers_text *text, const struct servers *s,
		       struct kv_err *err)
{
	struct tls *t;
	int rv;

	if (!s->use_tls || text->only_check) {
		return KV_OK;
	}
	if (s->tls.cert != NULL) {
		secret_file_check(text->who, "key",
				  s->tls.key != NULL ? s->tls.key
						     : s->tls.cert);
	}
	rv = tls_open(&s->tls, "localhost", &t, err);
	if (rv == KV_OK) {
		tls_free(t);
	}
	return rv;
}

static int read_endpoints(const struct servers_text *t, struct servers *s,
			  struct kv_err *err)
{
	if (t->n_endpoints == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the URI names no endpoint (%s://host:port)",
			       t->who, t->scheme);
	}
	s->all = kv_calloc(t->n_endpoints, sizeof *s->all);
	if (s->all == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "%s: no memory to open",
			       t->who);
	}
	for (size_t i = 0; i < t->n_endpoints; i++) {
		struct host_port e = host_split(slice_str(t->endpoints[i]));
		struct slice port =
		    e.port.n > 0 ? e.port : slice_str(t->default_port);

		s->n = i + 1;
		s->all[i].listed = i;
		s->all[i].host = kv_memdup(e.host.p, e.host.n);
		s->all[i].port = kv_memdup(port.p, port.n);
		if (s->all[i].host == NULL || s->all[i].port == NULL) {
			return kv_fail(err, KV_NO_MEMORY,
				       "%s: no memory to open", t->who);
		}
	}
	return KV_OK;
}

int servers_read(const struct servers_text *t, struct servers *out,
		 struct kv_err *err)
{
	int rv;

	memset(out, 0, sizeof *out);
	out->use_tls = strcmp(t->scheme, t->tls_scheme) == 0;
	out->tls.alpn = t->alpn;
	out->roster = roster_retain(t->roster);
	rv = read_options(t, out, err);
	if (rv == KV_OK) {
		rv = check_options(t, out, err);
	}
	if (rv == KV_OK) {
		rv = check_files(t, out, err);
	}
	if (rv == KV_OK) {
		rv = read_endpoints(t, out, err);
	}
	if (rv != KV_OK) {
		servers_free(out);
	}
	return rv;
}

/* ---- warnings ------------------------------------------------------------ */

void servers_warn(const struct servers_text *text, const struct servers *s,
		  bool credentials)
{
	size_t i = 0;

	if (text->only_check) {
		return;
	}
	while (i < s->n && host_is_loopback(slice_str(s->all[i].host))) {
		i++;
	}
	if (credentials && !s->use_tls && i < s->n) {
		LOG_WARN_ONCE("credentials are sent over the network "
			      "unencrypted: use a TLS port if there is one",
			      LOG_S("host", s->all[i].host),
			      LOG_S("scheme", text->scheme),
			      LOG_S("with_tls", text->tls_scheme));
	}
	if (s->tls.skip_verify) {
		LOG_WARN_ONCE(
		    "insecure_skip_verify: anyone on the network path to this "
		    "server can read and change the traffic",
		    LOG_S("host", s->all[0].host),
		    LOG_S("scheme", text->scheme));
	}
}

void servers_free(struct servers *s)
{
	size_t i;

	for (i = 0; i < s->n; i++) {
		kv_free(s->all[i].host);
		kv_free(s->all[i].port);
	}
	kv_free(s->all);
	roster_drop(s->roster);
	kv_free(s->tls.ca);
	kv_free(s->tls.cert);
	kv_free(s->tls.key);
	kv_free(s->tls.server_name);
	memset(s, 0, sizeof *s);
}

void servers_key(const struct servers *s, struct share_key *k)
{
	size_t i;

	share_key_num(k, s->n);
	share_key_num(k, (uintptr_t)s->roster);
	for (i = 0; i < s->n; i++) {
		share_key_add(k, s->all[i].host);
		share_key_add(k, s->all[i].port);
	}
	share_key_num(k, s->use_tls);
	share_key_add(k, s->tls.ca);
	share_key_add(k, s->tls.cert);
	share_key_add(k, s->tls.key);
	share_key_add(k, s->tls.server_name);
	share_key_num(k, s->tls.skip_verify);
	share_key_num(k, s->timeout_ms);
}

/* ---- reaching them ------------------------------------------------------- */

enum roster_standing servers_standing(const struct servers *s, size_t at)
{
	return roster_standing(s->roster, s->all[at % s->n].listed);
}

static bool find_admitted(const struct servers *s, size_t *at)
{
	for (size_t i = 0; i < s->n; i++) {
		if (servers_standing(s, *at + i) == ROSTER_ADMITTED) {
			*at = (*at + i) % s->n;
			return true;
		}
	}
	return false;
}

enum servers_choice servers_choose(const struct servers *s, size_t *at)
{
	if (!roster_is_ready(s->roster)) {
		return SERVERS_WAIT;
	}
	return find_admitted(s, at) ? SERVERS_CHOSEN : SERVERS_NONE;
}

bool servers_is_shunned(const struct servers *s, size_t at, struct kv_err *why)
{
	const struct net_server *e = &s->all[at % s->n];

	if (servers_standing(s, at) != ROSTER_SHUNNED) {
		return false;
	}
	(void)kv_fail(why, KV_NOT_REACHABLE,
		      "%s:%s is not used: it is not the same store as the "
		      "other servers",
		      e->host, e->port);
	return true;
}

int servers_unreachable(const struct servers *s, const char *who,
			struct kv_err *err)
{
	char text[KV_ERR_TEXT_MAX];
	/* These tags are kept if all errors have them. */
	unsigned tags = KV_TAG_CERTIFICATE | KV_TAG_REMEDY;
	unsigned refused = 0; /* one running server is enough */
	int status = KV_OK;
	size_t i, n = 0;

	if (s->roster != NULL && s->roster->verdict.refusal.status != KV_OK) {
		*err = s->roster->verdict.refusal;
		return err->status;
	}
	text[0] = '\0';
	for (i = 0; i < s->n; i++) {
		const struct kv_err *e = &s->all[i].last;

		refused |= e->tags & KV_TAG_CLIENT_REFUSED;
		if (e->status == KV_OK || n >= sizeof text) {
			continue;
		}
		n += (size_t)snprintf(text + n, sizeof text - n, "%s%s",
				      n == 0 ? "" : "; ", e->text);
		tags &= e->tags;
		status = status == KV_OK || status == e->status
			     ? e->status
			     : KV_NOT_REACHABLE;
	}
	if (status == KV_OK) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "%s: no server answered in time (%s:%s%s)", who,
			       s->all[0].host, s->all[0].port,
			       s->n > 1 ? ", ..." : "");
	}
	tags |= refused;
	if (tags != 0) { /* the text says what to change */
		return kv_fail_tagged(err, status, tags, "%s: %s", who, text);
	}
	return kv_fail(err, status, "%s: no server can be used: %s", who, text);
}

uint64_t servers_connect_ms(const struct servers *s)
{
	uint64_t part = s->timeout_ms / (s->n + 1);

	return KV_MIN(KV_MAX(part, CONNECT_MIN_MS), CONNECT_MAX_MS);
}
