/* access.c: decides who may do what at `admin.listen`.
 *
 *   Host       a loopback name, the address that it listens at, or one of
 *              `hosts`. Else a page of another site could reach the agent by a
 *              name of its own (DNS rebinding).
 *   the page   anybody: there is no data in it, and a browser that opens an
 *              address cannot send a token
 *   reading    free on the loopback; elsewhere with a token or certificate
 *   commands   always with a token or certificate
 */
#include "agent/admin/access.h"

#include <strings.h>

#include "store/base/text/host.h"

static bool same_host(struct slice host, const char *allowed)
{
	return host.n > 0 && host_eq(host, host_split(slice_str(allowed)).host);
}

static bool host_is_ours(const struct conf_listen *conf, const char *header)
{
	struct slice host = host_split(slice_str(header)).host;
	bool ours = host_is_loopback(host) || same_host(host, conf->listen);

	for (size_t i = 0; i < conf->n_hosts; i++) {
		ours = ours || same_host(host, conf->hosts[i]);
	}
	return ours;
}

/* Compares all bytes, so that the time does not reveal how many are right. A
 * line end after the token in its file does not belong to it. */
static bool token_is(const char *token, const char *given)
{
	size_t n = strcspn(token, "\r\n"), m = strlen(given);
	size_t wrong = n ^ m;

	for (size_t i = 0; i < m; i++) {
		wrong |= (unsigned char)(given[i] ^ token[i < n ? i : 0]);
	}
	return n > 0 && wrong == 0;
}

static const char *bearer(const char *authorization)
{
	static const char word[] = "Bearer ";

	return authorization != NULL &&
		       strncasecmp(authorization, word, sizeof word - 1) == 0
		   ? authorization + sizeof word - 1
		   : NULL;
}

unsigned access_check(const struct access_rules *rules,
		      const struct access_request *r, struct kv_err *err)
{
	const struct conf_listen *conf = rules->conf;
	const char *given = bearer(r->authorization);
	bool has_token = given != NULL && rules->token != NULL;
	bool reads_locally = rules->loopback && r->right != API_COMMAND;

	if (r->host == NULL || !host_is_ours(conf, r->host)) {
		(void)kv_fail(err, KV_DENIED,
			      "unknown host name: add it to `hosts` in the "
			      "`admin` section of the configuration");
		return 421;
	}
	if (has_token && !token_is(rules->token, given)) {
		(void)kv_fail(err, KV_DENIED, "wrong token");
		return 401;
	}
	if (r->right == API_PAGE || r->client_cert || has_token ||
	    reads_locally) {
		return 0;
	}
	if (conf->token_file == NULL && conf->client_ca_file == NULL) {
		(void)kv_fail(err, KV_DENIED,
			      "commands need a token: set `token_file` in the "
			      "`admin` section of the configuration, or use "
			      "`kvmirror ctl` on the agent's machine");
		return 403;
	}
	(void)kv_fail(
	    err, KV_DENIED, "%s",
	    conf->token_file == NULL
		? "this request needs a client certificate"
		: "this request needs a token: Authorization: Bearer TOKEN");
	return 401;
}
