/* login_hint.c: hints for users who expect kvmirror to
 * read the environment variables of `consul` or `etcdctl`. */
#include "agent/route/login_hint.h"

#include <stdlib.h>
#include <string.h>

#include "store/base/log.h"
#include "store/uri.h"

enum purpose { FOR_LOGIN, FOR_TLS };

/* The first variable that is set counts for its option. */
static const struct row {
	const char *backend; /* begins its schemes */
	enum purpose purpose;
	const char *variable;
	const char *option;
	const char *value;
} rows[] = {
    {"consul", FOR_LOGIN, "CONSUL_HTTP_TOKEN", "token",
     "env:CONSUL_HTTP_TOKEN"},
    {"consul", FOR_LOGIN, "CONSUL_HTTP_TOKEN_FILE", "token", "file:PATH"},
    {"consul", FOR_TLS, "CONSUL_CACERT", "ca", "env:CONSUL_CACERT"},
    {"consul", FOR_TLS, "CONSUL_CLIENT_CERT", "cert", "env:CONSUL_CLIENT_CERT"},
    {"consul", FOR_TLS, "CONSUL_CLIENT_KEY", "key", "env:CONSUL_CLIENT_KEY"},
    {"consul", FOR_TLS, "CONSUL_TLS_SERVER_NAME", "server_name",
     "env:CONSUL_TLS_SERVER_NAME"},
    /* ETCDCTL_USER may be NAME:PASSWORD, which `user` does not take. */
    {"etcd", FOR_LOGIN, "ETCDCTL_USER", "user", "NAME"},
    {"etcd", FOR_LOGIN, "ETCDCTL_PASSWORD", "password", "env:ETCDCTL_PASSWORD"},
    {"etcd", FOR_LOGIN, "ETCDCTL_USER", "password", "env:VAR"},
    {"etcd", FOR_TLS, "ETCDCTL_CACERT", "ca", "env:ETCDCTL_CACERT"},
    {"etcd", FOR_TLS, "ETCDCTL_CERT", "cert", "env:ETCDCTL_CERT"},
    {"etcd", FOR_TLS, "ETCDCTL_KEY", "key", "env:ETCDCTL_KEY"},
};

static bool is_backend(const struct uri *u, const char *backend)
{
	return strncmp(u->scheme, backend, strlen(backend)) == 0;
}

static bool is_unused(const struct row *row, const struct uri *u)
{
	const char *value = getenv(row->variable);

	for (size_t i = 0; i < u->n_options; i++) {
		if (strcmp(u->options[i].name, row->option) == 0) {
			return false;
		}
	}
	return is_backend(u, row->backend) && value != NULL && value[0] != '\0';
}

/* Writes the hint as the text of `hint`, which is empty. False: there is none.
 */
static bool find_hint(const struct uri *u, enum purpose purpose,
		      struct kv_err *hint)
{
	const char *last = NULL;

	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		const struct row *row = &rows[i];

		if (row->purpose != purpose || !is_unused(row, u)) {
			continue;
		}
		if (last == NULL) {
			kv_append(hint, "%s is not read; add %c%s=%s",
				  row->variable,
				  strchr(u->text, '?') == NULL ? '?' : '&',
				  row->option, row->value);
		} else if (strcmp(last, row->option) != 0) {
			kv_append(hint, "&%s=%s", row->option, row->value);
		}
		last = row->option;
	}
	kv_append(hint, " to the URI");
	return last != NULL;
}

void login_hint_warn(const char *uri)
{
	struct kv_err hint = {0};
	struct uri *u = NULL;

	if (uri != NULL && uri_parse(uri, &u, NULL) == KV_OK &&
	    is_backend(u, "consul") && find_hint(u, FOR_LOGIN, &hint)) {
		LOG_WARN_ONCE("without a token, Consul may hide keys",
			      LOG_S("store", u->shown),
			      LOG_S("reason", hint.text));
	}
	uri_free(u);
}

void login_hint_add(struct kv_err *err, const char *uri)
{
	bool is_tls = kv_err_has(err, KV_TAG_CERTIFICATE);
	bool is_refusal = is_tls || err->status == KV_DENIED;
	struct kv_err hint = {0};
	struct uri *u = NULL;

	if (!is_refusal || uri == NULL || kv_err_has(err, KV_TAG_LOGIN_HINT)) {
		return;
	}
	if (uri_parse(uri, &u, NULL) == KV_OK &&
	    find_hint(u, is_tls ? FOR_TLS : FOR_LOGIN, &hint)) {
		size_t n = strlen(err->text);
		bool is_question = n > 0 && err->text[n - 1] == '?';

		err->tags |= KV_TAG_LOGIN_HINT;
		kv_append(err, "%s %s", is_question ? "" : ";", hint.text);
	}
	uri_free(u);
}

void login_hint_add_side(struct kv_err *err, const char *source,
			 const char *target)
{
	if (kv_err_has(err, KV_TAG_SOURCE)) {
		login_hint_add(err, source);
	} else if (kv_err_has(err, KV_TAG_TARGET)) {
		login_hint_add(err, target);
	}
}
