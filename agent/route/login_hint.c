/* login_hint.c: hints for users who expect kvmirror to read the environment
 * variables of `consul` or `etcdctl`, or to see a secret that has changed. */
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

/* What to add if a server refuses a URI that has no login. etcd says it itself.
 */
static const struct login {
	const char *backend;
	const char *options[4]; /* each is a login; ends with NULL */
	const char *advice;
} logins[] = {
    {"consul", {"token"}, "token=env:NAME or token=file:PATH"},
    {"zk",
     {"digest", "sasl", "cert"},
     "digest=env:NAME, or sasl with user and password"},
};

static bool is_backend(const struct uri *u, const char *backend)
{
	return strncmp(u->scheme, backend, strlen(backend)) == 0;
}

static bool is_unused(const struct row *row, const struct uri *u)
{
	const char *value = getenv(row->variable);

	if (uri_option(u, row->option) != NULL) {
		return false;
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

static void append_hint(struct kv_err *err, const char *hint)
{
	size_t n = strlen(err->text);
	bool is_question = n > 0 && err->text[n - 1] == '?';

	err->tags |= KV_TAG_LOGIN_HINT;
	kv_append(err, "%s %s", is_question ? "" : ";", hint);
}

/* The same for a URI without a login, whatever the environment has. */
static bool find_login(const struct uri *u, struct kv_err *hint)
{
	for (size_t i = 0; i < KV_COUNT(logins); i++) {
		const char *const *option = logins[i].options;

		while (*option != NULL && uri_option(u, *option) == NULL) {
			option++;
		}
		if (is_backend(u, logins[i].backend) && *option == NULL) {
			*hint = (struct kv_err){0};
			kv_append(hint,
				  "the URI has no login; add the option %s",
				  logins[i].advice);
			return true;
		}
	}
	return false;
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
	if (uri_parse(uri, &u, NULL) != KV_OK) {
		return;
	}
	if (find_hint(u, is_tls ? FOR_TLS : FOR_LOGIN, &hint) ||
	    (!is_tls && !kv_err_has(err, KV_TAG_REMEDY) &&
	     find_login(u, &hint))) {
		append_hint(err, hint.text);
	}
	uri_free(u);
}

const char *login_hint_side(const struct kv_err *err, const char *source,
			    const char *target)
{
	if (kv_err_has(err, KV_TAG_SOURCE)) {
		return source;
	}
	return kv_err_has(err, KV_TAG_TARGET) ? target : NULL;
}

void login_hint_add_side(struct kv_err *err, const char *source,
			 const char *target)
{
	login_hint_add(err, login_hint_side(err, source, target));
}

/* ---- secrets that a running process cannot see change ---- */

/* A process gets its environment when it starts, and systemd copies a service's
 * credentials only then. A reload renews neither. */
static bool is_fixed_at_start(const char *value)
{
	return slice_starts(slice_str(value), slice_str("env:")) ||
	       slice_starts(slice_str(value), slice_str("cred:"));
}

/* ZooKeeper accepts any digest, so a wrong one shows only as denied keys. */
static bool may_be_outdated(const struct kv_err *err, const char *option)
{
	if (strcmp(option, "digest") == 0) {
		return true;
	}
	return !kv_err_has(err, KV_TAG_RIGHTS) &&
	       (strcmp(option, "password") == 0 ||
		strcmp(option, "token") == 0);
}

void login_hint_add_restart(struct kv_err *err, const char *uri)
{
	struct uri *u = NULL;

	if (err->status != KV_DENIED || uri == NULL ||
	    kv_err_has(err, KV_TAG_CERTIFICATE | KV_TAG_LOGIN_HINT) ||
	    uri_parse(uri, &u, NULL) != KV_OK) {
		return;
	}
	for (size_t i = 0; i < u->n_options; i++) {
		const char *value = u->options[i].value;

		if (may_be_outdated(err, u->options[i].name) &&
		    is_fixed_at_start(value)) {
			char *hint = kv_asprintf(
			    "if %s has changed, restart kvmirror, because a "
			    "reload does not renew it",
			    value);

			append_hint(err, hint);
			kv_free(hint);
			break;
		}
	}
	uri_free(u);
}
