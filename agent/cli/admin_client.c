/* admin_client.c: asks a running agent over HTTP, and waits for the answer. */
#include "agent/cli/admin_client.h"

#include <curl/curl.h>
#include <errno.h>

#include "agent/report/build_info.h"
#include "conf/suggest.h"
#include "store/base/files/ca_bundle.h"
#include "store/base/options.h"
#include "store/base/text/host.h"
#include "store/base/text/percent.h"
#include "store/uri.h"

#define CONNECT_MS 5000
/* The largest answer: a page of 1000 entries whose keys are long. */
#define ANSWER_MAX ((size_t)256 << 20)

static const struct option_row url_options[] = {
    {"ca", OPTION_PEM, NULL, NULL, false, ""},
    {"cert", OPTION_PEM, NULL, NULL, false, ""},
    {"key", OPTION_PEM, NULL, NULL, false, ""},
    {0}};

/* ---- opening ---- */

void admin_client_close(struct admin_client *c)
{
	curl_easy_cleanup(c->curl);
	kv_free(c->where);
	kv_free(c->socket);
	kv_free(c->base);
	kv_free(c->token);
	kv_free(c->ca);
	kv_free(c->cert);
	kv_free(c->key);
	json_decref(c->refusal);
	*c = (struct admin_client){0};
}

static int use_host(struct admin_client *c, const struct uri *u,
		    struct kv_err *err)
{
	char **files[] = {&c->ca, &c->cert, &c->key}; /* as in url_options */
	int status;

	if ((strcmp(u->scheme, "http") != 0 &&
	     strcmp(u->scheme, "https") != 0) ||
	    u->n_endpoints != 1) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "expected unix:PATH, http://HOST:PORT or "
			       "https://HOST:PORT");
	}
	c->base =
	    kv_asprintf("%s://%s%s", u->scheme, u->endpoints[0], u->prefix);
	c->where = kv_strdup(c->base);
	status = options_check(url_options, u->options, u->n_options, err);
	for (size_t i = 0; i < KV_COUNT(files) && status == KV_OK; i++) {
		status = option_text(url_options, u->options, u->n_options,
				     url_options[i].name, files[i], err);
	}
	return status;
}

static int read_token(struct admin_client *c, const char *path,
		      struct kv_err *err)
{
	char *place = kv_asprintf("file:%s", path);
	int status = option_resolve("--token-file", place, &c->token, err);

	kv_free(place);
	for (size_t n = status == KV_OK ? strlen(c->token) : 0;
	     n > 0 && strchr("\r\n", c->token[n - 1]) != NULL; n--) {
		c->token[n - 1] = '\0';
	}
	if (status == KV_OK &&
	    (c->token[0] == '\0' || strpbrk(c->token, " \t\r\n") != NULL)) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "--token-file: the file must contain only the "
				 "token, on one line");
	}
	return status;
}

int admin_client_open_url(struct admin_client *c, const char *url,
			  const char *token_file, struct kv_err *err)
{
	struct uri *u = NULL;
	int status = KV_OK;

	*c = (struct admin_client){.curl = curl_easy_init()};
	if (c->curl == NULL) {
		status = kv_fail(err, KV_NO_MEMORY, "out of memory");
	} else if (strncmp(url, "unix:", 5) == 0 && url[5] != '\0') {
		c->socket = kv_strdup(url + 5);
		c->where = kv_strdup(url + 5);
		/* The server accepts this name on its socket. */
		c->base = kv_strdup("http://localhost");
	} else {
		status = uri_parse(url, &u, err);
		if (status == KV_OK) {
			status = use_host(c, u, err);
		}
		if (status != KV_OK) {
			(void)kv_wrap(err, "--admin");
		}
		uri_free(u);
	}
	if (status == KV_OK && token_file != NULL) {
		status = read_token(c, token_file, err);
	}
	if (status != KV_OK) {
		admin_client_close(c);
	}
	return status;
}

/* ---- one request ---- */

/* The bytes of an answer. */
struct answer {
	char *text;
	size_t n, cap;
};

static size_t receive_cb(char *p, size_t size, size_t count, void *ctx)
{
	struct answer *a = ctx;
	size_t n = size * count;

	if (a->n + n > ANSWER_MAX) {
		return 0;
	}
	mem_grow((void **)&a->text, &a->cap, a->n + n, 1);
	memcpy(a->text + a->n, p, n);
	a->n += n;
	return n;
}

/* The status for an HTTP status that is not 2xx. */
static int status_of(long code)
{
	switch (code) {
	case 400:
	case 404:
	case 405:
	case 413:
	case 415:
	case 421:
		return KV_BAD_ARGUMENT;
	case 401:
	case 403:
		return KV_DENIED;
	case 409:
		return KV_REFUSED;
	case 503:
		return KV_TIMED_OUT;
	default:
		return KV_BROKEN;
	}
}

static int fail_code(struct admin_client *c, const json_t *body,
		     struct kv_err *err)
{
	const char *text = json_string_value(json_object_get(body, "error"));

	if (c->code == 503 && text == NULL) {
		return kv_fail(err, KV_TIMED_OUT,
			       "the agent at %s is not ready", c->where);
	}
	if (c->code == 401) {
		return kv_fail(
		    err, KV_DENIED,
		    c->token == NULL
			? "%s: %s; pass the token with --token-file FILE"
			: "%s: %s",
		    c->where, text == NULL ? "access denied" : text);
	}
	if (text != NULL) {
		return kv_fail(err, status_of(c->code), "%s", text);
	}
	return kv_fail(err, status_of(c->code),
		       "%s returned HTTP status %ld; is this the address of "
		       "kvmirror's admin endpoint?",
		       c->where, c->code);
}

/* Did the request get as far as knowing where to connect? */
static bool has_address(const struct admin_client *c)
{
	curl_off_t lookup_us = 0, sent_us = 0;

	if (c->socket != NULL) {
		return true;
	}
	(void)curl_easy_getinfo(c->curl, CURLINFO_NAMELOOKUP_TIME_T,
				&lookup_us);
	(void)curl_easy_getinfo(c->curl, CURLINFO_PRETRANSFER_TIME_T, &sent_us);
	return lookup_us > 0 || sent_us > 0;
}

static int fail_transfer(struct admin_client *c, CURLcode rc,
			 struct kv_err *err)
{
	long os_errno = 0;
	const char *reason = curl_easy_strerror(rc);

	switch (rc) {
	case CURLE_OUT_OF_MEMORY:
		return kv_fail(err, KV_NO_MEMORY, "out of memory");
	case CURLE_PEER_FAILED_VERIFICATION:
		return kv_fail_tagged(
		    err, KV_DENIED, KV_TAG_CERTIFICATE,
		    "%s: its certificate is not valid or is signed "
		    "by an unknown authority; to trust an "
		    "authority, append ?ca=FILE to the URL",
		    c->where);
	case CURLE_SSL_CACERT_BADFILE:
	case CURLE_SSL_CERTPROBLEM:
		if (c->ca == NULL && c->cert == NULL) {
			return kv_fail(err, KV_BAD_ARGUMENT,
				       "%s: this system has no usable CA "
				       "certificates; add ?ca=FILE to the URL",
				       c->where);
		}
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s: the ?ca, ?cert or ?key file cannot be "
			       "used: expected PEM files",
			       c->where);
	case CURLE_COULDNT_RESOLVE_HOST:
		return kv_fail(err, KV_NOT_REACHABLE,
			       "%s: the name lookup failed; check the name and "
			       "your DNS",
			       c->where);
	default:
		break;
	}
	if (rc == CURLE_OPERATION_TIMEDOUT && !has_address(c)) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "%s: the name lookup timed out; check your DNS",
			       c->where);
	}
	(void)curl_easy_getinfo(c->curl, CURLINFO_OS_ERRNO, &os_errno);
	if (rc == CURLE_COULDNT_CONNECT && os_errno != 0) {
		reason = strerror((int)os_errno);
	}
	if (c->socket != NULL && (os_errno == EACCES || os_errno == EPERM)) {
		return kv_fail(err, KV_DENIED,
			       "%s: %s; run this as the user that the agent "
			       "runs as",
			       c->where, reason);
	}
	return kv_fail(err, KV_NOT_REACHABLE,
		       "no agent answers at %s: %s; is it running?", c->where,
		       reason);
}

/* A proxy from the environment must not see what stays on this machine. */
static bool is_local(const struct admin_client *c)
{
	const char *host = strstr(c->base, "://") + 3;

	return host_is_loopback(
	    host_split(slice_of(host, strcspn(host, "/"))).host);
}

static void set_options(struct admin_client *c, const char *url,
			struct answer *a)
{
	curl_easy_reset(c->curl);
	(void)curl_easy_setopt(c->curl, CURLOPT_URL, url);
	/* A route may be named "..". */
	(void)curl_easy_setopt(c->curl, CURLOPT_PATH_AS_IS, 1L);
	(void)curl_easy_setopt(c->curl, CURLOPT_PROTOCOLS_STR, "http,https");
	(void)curl_easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
#if LIBCURL_VERSION_NUM >= 0x075700
	/* After a timeout, do not wait for a name lookup that hangs. */
	(void)curl_easy_setopt(c->curl, CURLOPT_QUICK_EXIT, 1L);
#endif
	(void)curl_easy_setopt(c->curl, CURLOPT_USERAGENT, build_user_agent());
	(void)curl_easy_setopt(c->curl, CURLOPT_CONNECTTIMEOUT_MS,
			       (long)KV_MIN(c->timeout_ms, CONNECT_MS));
	(void)curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS,
			       (long)c->timeout_ms);
	(void)curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, receive_cb);
	(void)curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, a);
	if (c->socket != NULL) {
		(void)curl_easy_setopt(c->curl, CURLOPT_UNIX_SOCKET_PATH,
				       c->socket);
	}
	if (is_local(c)) {
		(void)curl_easy_setopt(c->curl, CURLOPT_PROXY, "");
	}
	if (c->token != NULL) {
		(void)curl_easy_setopt(c->curl, CURLOPT_HTTPAUTH,
				       CURLAUTH_BEARER);
		(void)curl_easy_setopt(c->curl, CURLOPT_XOAUTH2_BEARER,
				       c->token);
	}
	if (c->ca != NULL) {
		(void)curl_easy_setopt(c->curl, CURLOPT_CAINFO, c->ca);
	} else if (ca_bundle_path() != NULL) {
		(void)curl_easy_setopt(c->curl, CURLOPT_CAINFO,
				       ca_bundle_path());
	}
	if (c->cert != NULL) {
		(void)curl_easy_setopt(c->curl, CURLOPT_SSLCERT, c->cert);
		(void)curl_easy_setopt(c->curl, CURLOPT_SSLKEY,
				       c->key == NULL ? c->cert : c->key);
	}
}

/* Reads the answer. A probe's body is no JSON, and nobody asks for it. */
static int take_answer(struct admin_client *c, const struct answer *a,
		       json_t **out, struct kv_err *err)
{
	bool ok = IN(200, c->code, 299);
	json_t *body = json_loadb(a->text == NULL ? "" : a->text, a->n,
				  JSON_ALLOW_NUL, NULL);
	int status = ok ? KV_OK : fail_code(c, body, err);

	if (ok && out != NULL && !json_is_object(body)) {
		status = kv_fail(err, KV_BROKEN,
				 "%s sent an unexpected response; is this the "
				 "address of kvmirror's admin endpoint?",
				 c->where);
	}
	if (status == KV_OK && out != NULL) {
		*out = json_incref(body);
	}
	json_decref(c->refusal);
	c->refusal = ok ? NULL : json_incref(body);
	json_decref(body);
	return status;
}

/* Appends the text to `path` and frees `path`. All but letters, digits, '-',
 * '.', '_' and '~' become %XX. */
static char *append_escaped(char *path, struct slice text)
{
	size_t n = strlen(path);

	path = kv_realloc(path, n + PERCENT_ROOM(text.n));
	percent_encode(text, "-._~", path + n);
	return path;
}

/* Asks the agent to suggest commands with the options of this one. */
static struct curl_slist *options_header(void)
{
	char *line = append_escaped(kv_strdup(SUGGEST_HEADER ": "),
				    slice_str(suggest_switch_options()));
	struct curl_slist *list = curl_slist_append(NULL, line);

	kv_free(line);
	return list;
}

static int call(struct admin_client *c, const char *path, const char *body,
		json_t **out, struct kv_err *err)
{
	char *url = kv_asprintf("%s%s", c->base, path);
	struct curl_slist *headers = options_header();
	bool has_headers = headers != NULL;
	struct answer a = {0};
	CURLcode rc = CURLE_OUT_OF_MEMORY;
	int status;

	c->code = 0;
	set_options(c, url, &a);
	if (has_headers && suggest_names_only_files()) {
		has_headers = curl_slist_append(headers, SUGGEST_FILES_HEADER
						": yes") != NULL;
	}
	if (has_headers && body != NULL) {
		has_headers =
		    curl_slist_append(headers,
				      "Content-Type: application/json") != NULL;
		(void)curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, body);
	}
	if (has_headers) {
		(void)curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, headers);
		rc = curl_easy_perform(c->curl);
	}
	if (rc == CURLE_OK) {
		(void)curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE,
					&c->code);
		status = take_answer(c, &a, out, err);
	} else {
		status = fail_transfer(c, rc, err);
	}
	curl_slist_free_all(headers);
	kv_free(a.text);
	kv_free(url);
	return status;
}

int admin_client_get(struct admin_client *c, const char *path, json_t **out,
		     struct kv_err *err)
{
	return call(c, path, NULL, out, err);
}

int admin_client_post(struct admin_client *c, const char *path, json_t *body,
		      json_t **out, struct kv_err *err)
{
	char *text = json_dumps(body, JSON_COMPACT);
	int status = body == NULL ? kv_fail(err, KV_BAD_ARGUMENT,
					    "an argument is not valid UTF-8")
				  : call(c, path, text, out, err);

	kv_free(text);
	json_decref(body);
	return status;
}

/* ---- paths ---- */

char *admin_route_path(const char *route, const char *what)
{
	char *path =
	    append_escaped(kv_strdup("/api/v1/routes/"), slice_str(route));
	char *longer;

	if (what == NULL) {
		return path;
	}
	longer = kv_asprintf("%s/%s", path, what);
	kv_free(path);
	return longer;
}

char *admin_with(char *path, const char *name, struct slice value)
{
	char *longer = kv_asprintf("%s%c%s=", path,
				   strchr(path, '?') == NULL ? '?' : '&', name);

	kv_free(path);
	return append_escaped(longer, value);
}
