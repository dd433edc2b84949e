/* login_hint.c: see login_hint.h. */
#include "agent/route/login_hint.h"

#include <stdlib.h>
#include <string.h>

#define IGNORED " is set, but kvmirror does not read it by itself"

static const struct {
	const char *backend; /* begins its schemes, and occurs in its errors */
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

bool login_hint_is_in(const struct kv_err *err)
{
	return strstr(err->text, IGNORED) != NULL;
}

void login_hint_add(struct kv_err *err, const char *uri)
{
	/* A login does not help if the certificate was the problem. */
	if (err->status != KV_DENIED || uri == NULL || login_hint_is_in(err) ||
	    strstr(err->text, "certificate") != NULL) {
		return;
	}
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		const char *backend = rows[i].backend;
		const char *value = getenv(rows[i].variable);
		struct kv_err inner = *err;

		if (value != NULL && value[0] != '\0' &&
		    strncasecmp(uri, backend, strlen(backend)) == 0 &&
		    strstr(inner.text, backend) != NULL &&
		    strstr(uri, rows[i].options[0]) == NULL &&
		    strstr(uri, rows[i].options[1]) == NULL) {
			(void)kv_fail(err, KV_DENIED,
				      "%s; %s" IGNORED ": add %c%s to the URI",
				      inner.text, rows[i].variable,
				      strchr(uri, '?') == NULL ? '?' : '&',
				      rows[i].add);
		}
	}
}
