/* login_hint.c: explains a refused login to users who expect kvmirror to
 * read the environment variables of `consul` or `etcdctl`. */
#include "agent/route/login_hint.h"

#include <stdlib.h>
#include <string.h>

#define IGNORED " is set, but kvmirror does not read it by itself"

static const struct {
	const char *backend; /* begins its schemes */
	const char *variable;
	const char *options[2]; /* how a URI with credentials spells them */
	const char *add;
} rows[] = {
    {"consul",
     "CONSUL_HTTP_TOKEN",
     {"?token=", "&token="},
     "token=env:CONSUL_HTTP_TOKEN"},
    {"etcd",
     "ETCDCTL_USER",
     {"?user=", "&user="},
     "user=NAME&password=env:VAR"},
};

void login_hint_add(struct kv_err *err, const char *uri)
{
	/* A login does not help if the certificate was the problem. */
	if (err->status != KV_DENIED || uri == NULL ||
	    kv_err_has(err, KV_TAG_CERTIFICATE | KV_TAG_LOGIN_HINT)) {
		return;
	}
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		const char *backend = rows[i].backend;
		const char *value = getenv(rows[i].variable);

		if (value != NULL && value[0] != '\0' &&
		    strncasecmp(uri, backend, strlen(backend)) == 0 &&
		    strstr(uri, rows[i].options[0]) == NULL &&
		    strstr(uri, rows[i].options[1]) == NULL) {
			err->tags |= KV_TAG_LOGIN_HINT;
			kv_append(err, "; %s" IGNORED ": add %c%s to the URI",
				  rows[i].variable,
				  strchr(uri, '?') == NULL ? '?' : '&',
				  rows[i].add);
		}
	}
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
