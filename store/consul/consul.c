/* consul.c: the backend's table, its options, opening and closing. */
#include "store/consul/consul.h"

#include "store/consul/lock/consul_lock.h"
#include "store/consul/read/consul_listing.h"
#include "store/consul/watch/consul_watch.h"
#include "store/consul/write/consul_write.h"
#include "store/internal/backup.h"

#define DEFAULT_PORT "8500"
#define DEFAULT_PORT_TLS "8501"
/* The longest name of a namespace or partition. */
#define PLACE_MAX 64

static const char *const schemes[] = {"consul", "consuls", NULL};

static const struct option_row options[] = {
    {"token", OPTION_STR, NULL, NULL, true,
     "ACL token, as env:NAME, file:PATH or cred:NAME"},
    {"user", OPTION_STR, NULL, NULL, false,
     "user name for a proxy in front of Consul (basic authentication)"},
    {"password", OPTION_STR, NULL, NULL, true,
     "password of that user, as env:NAME, file:PATH or cred:NAME"},
    {"base_path", OPTION_STR, NULL, NULL, false,
     "path under which such a proxy serves Consul, for example /consul"},
    {"dc", OPTION_STR, NULL, NULL, false,
     "datacenter (default: that of the Consul agent)"},
    {"namespace", OPTION_STR, NULL, NULL, false, "Enterprise namespace"},
    {"partition", OPTION_STR, NULL, NULL, false, "Enterprise admin partition"},
    SERVERS_OPTIONS,
    {"txn_max_bytes", OPTION_UINT, "524288", NULL, false,
     "the server's txn_max_req_len"},
    SERVERS_ACLS_OPTION,
    {NULL, OPTION_STR, NULL, NULL, false, NULL},
};

/* ---- opening ------------------------------------------------------------- */

/* Basic authentication puts a colon after the name. */
static bool is_user(const char *text)
{
	return http_is_token(text) && strchr(text, ':') == NULL;
}

/* Reads the options of this backend into the store and the new client. */
static int read_options(struct consul *c, struct http_client *h,
			const struct servers_text *text, struct kv_err *err)
{
	const struct {
		const char *name;
		char **out;
	} texts[] = {{"base_path", &h->base_path},
		     {"dc", &c->dc},
		     {"namespace", &c->ns},
		     {"partition", &c->partition}};
	uint64_t max_request = 0;
	int rv = servers_read(text, &h->servers, err);
	size_t i;

	for (i = 0; i < KV_COUNT(texts) && rv == KV_OK; i++) {
		rv = servers_option(text, texts[i].name, texts[i].out, err);
	}
	h->token = (struct secret){
	    .name = "token", .fits = http_is_token, .expected = "a token"};
	h->user = (struct secret){.name = "user",
				  .is_public = true,
				  .fits = is_user,
				  .expected = "a name without a colon"};
	h->password = (struct secret){.name = "password",
				      .fits = http_is_token,
				      .expected = "one line of text"};
	if (rv == KV_OK) {
		rv = secret_read(text, &h->token, err);
	}
	if (rv == KV_OK) {
		rv = secret_read(text, &h->user, err);
	}
	if (rv == KV_OK) {
		rv = secret_read(text, &h->password, err);
	}
	if (rv == KV_OK) {
		rv = option_uint(text->rows, text->given, text->n_given,
				 "txn_max_bytes", &max_request, err);
	}
	c->max_request = (size_t)max_request;
	if (rv == KV_OK) {
		servers_warn(text, &h->servers,
			     h->token.text != NULL || h->password.text != NULL);
	}
	return rv;
}

/* The path is used in URLs without escaping. It also identifies the store, so
 * there must be only one way to write it. */
static bool is_base_path(const char *s)
{
	struct slice p = slice_str(s);

	return p.n > 1 && s[0] == '/' && s[p.n - 1] != '/' &&
	       consul_url_part(slice_of(s + 1, p.n - 1), true) == p.n - 1 &&
	       strpbrk(s, "?&=") == NULL;
}

/* A namespace or partition, if there is one. "*" would list all of them. */
static bool is_place(const char *s)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyz"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_";

	return s == NULL ||
	       (strlen(s) <= PLACE_MAX && s[strspn(s, allowed)] == '\0');
}

/* Checks that the rows of the options cannot express. */
static int check_options(const struct consul *c, const struct http_client *h,
			 const struct uri *u, struct kv_err *err)
{
	const char *why = NULL;

	if ((h->user.text == NULL) != (h->password.text == NULL)) {
		why = "options user and password must be used together";
	} else if (h->base_path != NULL && !is_base_path(h->base_path)) {
		why = "option base_path must look like /consul, without a "
		      "trailing slash";
	} else if (!is_place(c->ns) || !is_place(c->partition)) {
		why = "options namespace and partition take one name of up to "
		      "64 letters, digits, dashes and underscores";
	} else if (!IN(65536, c->max_request, (size_t)1 << 30)) {
		why = "option txn_max_bytes must be from 65536 to 2^30";
	} else if (!slice_is_utf8(slice_of(u->prefix, u->prefix_n))) {
		why = "the prefix is not valid UTF-8";
	}
	return why == NULL ? KV_OK
			   : kv_fail(err, KV_BAD_ARGUMENT, "consul: %s", why);
}

/* Without `ns`, lists use the token's namespace and transactions the default
 * one, so a partition is always sent with a namespace. That also makes a server
 * refuse it that is too old to know partitions, unless it is Enterprise. */
static int complete_place(struct consul *c, struct kv_err *err)
{
	size_t partition = c->partition != NULL ? strlen(c->partition) : 0;
	size_t ns = c->ns != NULL ? strlen(c->ns) : 0;

	if (ns == 0 && partition > 0 && strcmp(c->partition, "default") != 0) {
		kv_free(c->ns);
		c->ns = kv_strdup("default");
		if (c->ns == NULL) {
			return kv_fail(err, KV_NO_MEMORY,
				       "consul: no memory to open");
		}
		ns = strlen(c->ns);
	}
	/* Leave room for what place_operations adds. */
	if (ns + partition > 0) {
		c->max_request -=
		    CONSUL_OPS_NEW *
		    (ns + partition +
		     strlen("\"Namespace\":\"\",\"Partition\":\"\","));
	}
	return KV_OK;
}

/* Base64 makes 4 bytes of 3. Each operation needs some bytes of the request,
 * and keys may need escapes. */
static void set_caps(struct store *st, struct consul *c)
{
	struct store_caps *caps = &st->caps;
	size_t room = c->max_request - CONSUL_OPS_NEW * CONSUL_OP_BYTES;

	c->max_read = c->max_request / 2;
	caps->records_creation = true;
	caps->watch_finds_restore = true;
	caps->atomic = true;
	caps->sorted_keys = true;
	caps->utf8_keys = true;
	caps->leases = true;
	caps->denies_keys = true;
	caps->asks_by_name = true;
	/* caps.max_loose stays unset: a transaction has at most 64 or 128
	 * operations, and cannot contain others. */
	caps->max_bytes = room / 4 * 3;
	caps->max_key = KV_MIN(CONSUL_MAX_KEY, caps->max_bytes / 16);
	caps->max_value = CONSUL_MAX_VALUE;
	caps->max_alone = CONSUL_MAX_VALUE + caps->max_key + sizeof(uint64_t);
	/* A server without a leader waits 7 s for one (rpc_hold_timeout). */
	caps->write_timeout_ms = 10000;
	caps->scan_page = CONSUL_PAGE;
}

static void free_texts(struct consul *c)
{
	kv_free(c->dc);
	kv_free(c->ns);
	kv_free(c->partition);
	c->dc = c->ns = c->partition = NULL;
}

/* *out: the client that other stores with the same servers and secrets use, or
 * `h`, which is shared from here on. */
static int share_client(struct store *st, struct http_client *h,
			struct http_client **out, struct kv_err *err)
{
	struct share_key key = {0};
	struct share *found;
	int rv;

	share_key_add(&key, "consul");
	servers_key(&h->servers, &key);
	secret_key(&h->token, &key);
	secret_key(&h->user, &key);
	secret_key(&h->password, &key);
	share_key_add(&key, h->base_path);
	if (key.failed) {
		share_key_free(&key);
		return kv_fail(err, KV_NO_MEMORY, "consul: no memory to open");
	}
	found = share_find(st->shares, &key, st->sched);
	if (found != NULL) {
		*out = kv_container_of(found, struct http_client, share);
		share_key_free(&key);
		return KV_OK;
	}
	rv = http_init(h, err);
	if (rv == KV_OK) {
		share_add(st->shares, &h->share, &key, st->sched);
		*out = h;
	}
	share_key_free(&key);
	return rv;
}

static struct servers_text text_of(const struct uri *u)
{
	bool tls = strcmp(u->scheme, "consuls") == 0;

	return (struct servers_text){
	    .who = "consul",
	    .rows = options,
	    .given = u->options,
	    .n_given = u->n_options,
	    .endpoints = u->endpoints,
	    .n_endpoints = u->n_endpoints,
	    .default_port = tls ? DEFAULT_PORT_TLS : DEFAULT_PORT,
	    .scheme = u->scheme,
	    .tls_scheme = "consuls",
	};
}

static int consul_check(struct store *st, struct kv_err *err)
{
	struct servers_text text = text_of(st->uri);
	struct consul *c = consul_of(st);
	struct http_client h = {0};
	int rv;

	text.only_check = true;
	rv = read_options(c, &h, &text, err);
	if (rv == KV_OK) {
		rv = check_options(c, &h, st->uri, err);
	}
	http_free(&h);
	free_texts(c);
	return rv;
}

#define UNKNOWN_TOKEN "6b766d69-7272-6f72-2d61-636c74657374"

/* Finds or makes the client for the URI. */
static int find_client(struct store *st, struct consul *c, struct kv_err *err)
{
	const struct uri *u = st->uri;
	struct servers_text text = text_of(u);
	struct http_client *h = kv_calloc(1, sizeof *h);
	int rv;

	if (h == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "consul: no memory to open");
	}
	h->sched = st->sched;
	text.roster = st->roster;
	rv = read_options(c, h, &text, err);
	if (rv == KV_OK && (st->flags & STORE_TESTS_ACLS) != 0) {
		h->token.text = kv_strdup(UNKNOWN_TOKEN);
	}
	if (rv == KV_OK) {
		rv = check_options(c, h, u, err);
	}
	if (rv == KV_OK) {
		rv = complete_place(c, err);
	}
	if (rv == KV_OK) {
		rv = share_client(st, h, &c->http, err);
	}
	if (rv != KV_OK || c->http != h) {
		http_free(h);
		kv_free(h);
	}
	return rv;
}

static int consul_open(struct store *st, struct kv_err *err)
{
	struct consul *c = consul_of(st);
	int rv;

	if (sched_uv(st->sched) == NULL) {
		return kv_fail(err, KV_CALL_NOT_SUPPORTED,
			       "consul: needs a real network loop");
	}
	c->st = st;
	c->quiet_ms = CONSUL_QUIET_MS;
	c->unfit_ms = CONSUL_UNFIT_MS;
	list_init(&c->listings);
	rv = find_client(st, c, err);
	if (rv != KV_OK) {
		free_texts(c);
		return rv;
	}
	consul_lock_init(c);
	set_caps(st, c);
	consul_set_ops(c, CONSUL_OPS_OLD);
	return KV_OK;
}

/* ---- closing ------------------------------------------------------------- */

static void free_consul(struct consul *c)
{
	free_texts(c);
	consul_sessions_free(&c->sessions);
	slice_map_clear(&c->refused);
	store_closed(c->st);
}

static void client_closed(void *ctx)
{
	struct consul *c = ctx;

	kv_free(c->http);
	free_consul(c);
}

static void locks_closed(struct consul *c)
{
	if (share_leave(&c->http->share)) {
		http_close(c->http, client_closed, c);
	} else {
		free_consul(c);
	}
}

static void consul_close(struct store *st)
{
	struct consul *c = consul_of(st);

	consul_scan_forget(c);
	http_cancel(&c->ops_call);
	http_call_reset(&c->ops_call);
	consul_lock_close(c, locks_closed);
}

static void consul_cancel(struct store *st KV_UNUSED, struct store_req *req)
{
	switch (req->kind) {
	case STORE_REQ_SCAN:
		consul_scan_cancel(
		    kv_container_of(req, struct store_scan, req));
		break;
	case STORE_REQ_REVALIDATE:
		consul_revalidate_cancel(req);
		break;
	case STORE_REQ_WRITE:
		consul_write_cancel(
		    kv_container_of(req, struct store_write, req));
		break;
	case STORE_REQ_NEXT:
		consul_changes_cancel(
		    kv_container_of(req, struct store_next, req));
		break;
	case STORE_REQ_LEASE:
		consul_lease_cancel(
		    kv_container_of(req, struct store_lease_req, req));
		break;
	case STORE_REQ_LOCK:
		consul_lock_cancel(
		    kv_container_of(req, struct store_lock_req, req));
		break;
	case STORE_REQ_IDENTIFY:
		consul_identify_cancel(req);
		break;
	default:
		break;
	}
}

/* ---- names --------------------------------------------------------------- */

static int consul_check_key(const struct store *st, struct slice key,
			    struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	if (!slice_is_utf8(key)) {
		return kv_fail_tagged(
		    err, KV_INVALID_KEY, KV_TAG_NAMES_KEY,
		    "consul: key %s is not valid UTF-8, which "
		    "Consul's JSON API requires",
		    slice_print(key, text, sizeof text));
	}
	if (key.n == 1 && st->uri->prefix_n == 0) {
		return kv_fail(err, KV_INVALID_KEY,
			       "consul: without a prefix, the key \"/\" would "
			       "have an empty name");
	}
	return KV_OK;
}

static const char *const place_options[] = {"dc", "namespace", "partition",
					    "base_path", NULL};

/* There is no room_behind. Transactions on different connections overtake each
 * other, and one cannot check that the one before it was applied: a check needs
 * the index from that one's answer. */
const struct store_ops store_consul_ops = {
    .name = "consul",
    .schemes = schemes,
    .options = options,
    .help = "Consul's KV store over HTTP: consul://host:8500/prefix, "
	    "consuls:// with TLS",
    .store_size = sizeof(struct consul),
    .watch_size = sizeof(struct consul_watch *),
    .has_attrs = true,
    .kept = STORE_KEPT_FLAGS,
    .has_leases = true,
    .has_servers = true,
    .open = consul_open,
    .check = consul_check,
    .scan = consul_scan,
    .changes = consul_changes,
    .wanted = consul_wanted,
    .confirm = consul_confirm,
    .unwatch = consul_unwatch,
    .write = consul_write,
    .lock = consul_lock,
    .unlock = consul_unlock,
    .lock_dir = "/_lock",
    .alone_is_bare = true,
    .renew = consul_renew,
    .overdue = consul_overdue,
    .lease = consul_lease,
    .lease_end = consul_lease_end,
    .identify = consul_identify,
    .revalidate = consul_revalidate,
    .why_unreadable = consul_why_unreadable,
    .why_hiding = consul_why_hiding,
    .most_in_subtree = UINT64_MAX,
    .cancel = consul_cancel,
    .close = consul_close,
    .check_key = consul_check_key,
    .place_options = place_options,
};
