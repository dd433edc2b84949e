/* listen.c: who may ask a running agent over HTTP, and where. */
#include "conf/listen.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>

#include "store/base/mem.h"
#include "store/base/options.h"
#include "store/base/text/decimal.h"
#include "store/base/text/host.h"
#include "store/base/text/shown.h"

#define AT(member) offsetof(struct conf_listen, member)

const struct conf_listen_row conf_listen_rows[] = {
    {"socket", AT(socket), false},
    {"listen", AT(listen), true},
    {"token_file", AT(token_file), false},
    {"cert_file", AT(cert_file), true},
    {"key_file", AT(key_file), true},
    {"client_ca_file", AT(client_ca_file), false},
    {0}};
static_assert(KV_COUNT(conf_listen_rows) <= CONF_LISTEN_MAX,
	      "CONF_LISTEN_MAX is too small");

static char **text_at(const struct conf_listen *l,
		      const struct conf_listen_row *row)
{
	return (char **)(void *)((char *)l + row->offset);
}

/* ---- addresses ---- */

bool conf_address(const char *text, struct sockaddr_storage *out, socklen_t *n)
{
	struct host_port e = host_split(slice_str(text));
	struct sockaddr_in *v4 = (struct sockaddr_in *)out;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)out;
	char host[64] = "";
	uint64_t port;

	*out = (struct sockaddr_storage){0};
	if (e.host.n >= sizeof host || !decimal_parse(e.port, &port) ||
	    port > UINT16_MAX) {
		return false;
	}
	memcpy(host, e.host.p, e.host.n);
	if (e.in_brackets) {
		v6->sin6_family = AF_INET6;
		v6->sin6_port = htons((uint16_t)port);
		*n = sizeof *v6;
		return inet_pton(AF_INET6, host, &v6->sin6_addr) == 1;
	}
	v4->sin_family = AF_INET;
	v4->sin_port = htons((uint16_t)port);
	*n = sizeof *v4;
	return e.host.n == 0 ||
	       inet_pton(AF_INET,
			 strcmp(host, "localhost") == 0 ? "127.0.0.1" : host,
			 &v4->sin_addr) == 1;
}

bool conf_is_dual_stack(const struct sockaddr_storage *address)
{
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;

	return address->ss_family == AF_INET6 &&
	       IN6_IS_ADDR_UNSPECIFIED(&v6->sin6_addr);
}

/* ---- one setting ---- */

static void add_host(struct conf_listen *l, const char *text)
{
	l->hosts = kv_realloc(l->hosts, (l->n_hosts + 1) * sizeof *l->hosts);
	l->hosts[l->n_hosts++] = kv_strdup(text);
}

static int check_text(const char *name, const char *text, struct kv_err *err)
{
	struct sockaddr_storage address;
	socklen_t n;
	char word[SHOWN_MAX];

	if (text[0] == '\0') {
		return kv_fail(err, KV_BAD_ARGUMENT, "%s: must not be empty",
			       name);
	}
	if (strcmp(name, "listen") == 0 && !conf_address(text, &address, &n)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: %s, expected ADDRESS:PORT, such as "
			       "127.0.0.1:24081, 0.0.0.0:24080 or [::]:24080",
			       name, shown_word(text, word));
	}
	if (strcmp(name, "hosts") == 0 && strpbrk(text, "/ ") != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: %s, expected a host name, such as "
			       "kvmirror.example.com",
			       name, shown_word(text, word));
	}
	if (strcmp(name, "socket") == 0 &&
	    strlen(text) >= sizeof((struct sockaddr_un){0}).sun_path) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: the path is too long for a Unix socket; use "
		    "at most 107 bytes",
		    name);
	}
	if (strstr(text, "://") != NULL) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: expected a file path, not a URI", name);
	}
	return KV_OK;
}

/* Outside of the service, cred:NAME stays as it is, so that other commands can
 * read the same configuration. */
static bool is_passed_credential(const char *name, const char *text)
{
	return strstr(name, "_file") != NULL &&
	       strncmp(text, "cred:", 5) == 0 && !option_is_for_a_service(text);
}

int conf_listen_set(struct conf_listen *l, const char *name, const char *text,
		    struct kv_err *err)
{
	const struct conf_listen_row *row = conf_listen_rows;
	int status = check_text(name, text, err);

	if (status != KV_OK) {
		return status;
	}
	if (strcmp(name, "hosts") == 0) {
		add_host(l, text);
		return KV_OK;
	}
	while (strcmp(row->key, name) != 0) {
		row++;
		PRE(row->key != NULL);
	}
	kv_free(*text_at(l, row));
	if (is_passed_credential(name, text)) {
		return option_file(name, text, text_at(l, row), err);
	}
	*text_at(l, row) = kv_strdup(text);
	return KV_OK;
}

/* ---- all of them ---- */

static int check_tls(const char *name, const struct conf_listen *l,
		     struct kv_err *err)
{
	if ((l->cert_file == NULL) != (l->key_file == NULL)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: cert_file and key_file must be set "
			       "together: %s is missing",
			       name,
			       l->cert_file == NULL ? "cert_file" : "key_file");
	}
	if (l->client_ca_file != NULL && l->cert_file == NULL) {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "%s: client_ca_file needs cert_file and key_file, because "
		    "client certificates require TLS",
		    name);
	}
	return KV_OK;
}

/* Is `a` a wildcard address that includes `b`? */
static bool covers(const struct sockaddr_storage *a,
		   const struct sockaddr_storage *b)
{
	const struct sockaddr_in *v4 = (const void *)a;

	if (a->ss_family == AF_INET) {
		return v4->sin_addr.s_addr == 0 && b->ss_family == AF_INET;
	}
	return conf_is_dual_stack(a);
}

/* Would the second address be in use once the first one is? */
static bool collide(const char *first, const char *second)
{
	struct sockaddr_storage a, b;
	const struct sockaddr_in *x = (void *)&a, *y = (void *)&b;
	socklen_t n;

	if (first == NULL || second == NULL || !conf_address(first, &a, &n) ||
	    !conf_address(second, &b, &n)) {
		return false;
	}
	/* The port is at the same place in both families. */
	if (x->sin_port == 0 || x->sin_port != y->sin_port) {
		return false;
	}
	return memcmp(&a, &b, n) == 0 || covers(&a, &b) || covers(&b, &a);
}

int conf_listen_check(const struct conf_listen *admin,
		      const struct conf_listen *health, unsigned *line,
		      struct kv_err *err)
{
	int status = check_tls("admin", admin, err);

	*line = admin->line;
	if (status == KV_OK) {
		*line = health->line;
		status = check_tls("health", health, err);
	}
	if (status == KV_OK && admin->listen != NULL &&
	    admin->token_file == NULL && admin->client_ca_file == NULL &&
	    !host_is_loopback(host_split(slice_str(admin->listen)).host)) {
		*line = admin->line;
		status = kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "admin: listen: other hosts can reach %s; set token_file "
		    "or client_ca_file, or listen on 127.0.0.1",
		    admin->listen);
	}
	if (status == KV_OK && collide(admin->listen, health->listen)) {
		status =
		    kv_fail(err, KV_BAD_ARGUMENT,
			    "health: listen: admin already uses the port of "
			    "%s; choose another one",
			    health->listen);
	}
	return status;
}

void conf_listen_copy(const struct conf_listen *from, struct conf_listen *to)
{
	const struct conf_listen_row *row = conf_listen_rows;

	*to = (struct conf_listen){.line = from->line};
	for (; row->key != NULL; row++) {
		if (*text_at(from, row) != NULL) {
			*text_at(to, row) = kv_strdup(*text_at(from, row));
		}
	}
	for (size_t i = 0; i < from->n_hosts; i++) {
		add_host(to, from->hosts[i]);
	}
}

static bool same_text(const char *a, const char *b)
{
	return a == b || (a != NULL && b != NULL && strcmp(a, b) == 0);
}

bool conf_listen_eq(const struct conf_listen *a, const struct conf_listen *b)
{
	const struct conf_listen_row *row = conf_listen_rows;
	bool same = a->n_hosts == b->n_hosts;

	for (; row->key != NULL; row++) {
		same = same && same_text(*text_at(a, row), *text_at(b, row));
	}
	for (size_t i = 0; same && i < a->n_hosts; i++) {
		same = strcmp(a->hosts[i], b->hosts[i]) == 0;
	}
	return same;
}

void conf_listen_clear(struct conf_listen *l)
{
	const struct conf_listen_row *row = conf_listen_rows;

	for (; row->key != NULL; row++) {
		kv_free(*text_at(l, row));
	}
	for (size_t i = 0; i < l->n_hosts; i++) {
		kv_free(l->hosts[i]);
	}
	kv_free(l->hosts);
	*l = (struct conf_listen){0};
}
