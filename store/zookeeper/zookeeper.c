/* zookeeper.c: the backend's table, its options, opening and closing. */
#include "store/zookeeper/zookeeper.h"

#include "store/internal/page_nodes.h"
#include "store/zookeeper/tree/zk_impl.h"

#define DEFAULT_PORT "2181"
#define MAX_MS (3600 * 1000)
#define PAGE 5000
/* Bytes of a multi of a few operations besides paths and data, and bytes that
 * are reserved for the name beside the largest value. */
#define OVERHEAD ((size_t)1024)
#define KEY_ROOM ((size_t)512)
#define PACKET_LEAST 65536
#define VALUE_MOST ((size_t)64 * 1024 * 1024)
/* A server may end an expired session this much later, at its next tick. */
#define SESSION_SLACK_MS 5000U

static const char *const schemes[] = {"zk", "zks", NULL};

static const struct option_row options[] = {
    {"data", OPTION_ENUM, "all", "all|leaves|nonempty", false,
     "which znodes are keys. all: every leaf, and every znode whose data is "
     "not null; leaves: only leaves; nonempty: znodes with at least one byte "
     "of data"},
    {"ephemerals", OPTION_ENUM, "mirror", "mirror|skip", false,
     "mirror ephemeral znodes as plain keys, or leave them out"},
    {"acls", OPTION_ENUM, NULL, "copy|open", false,
     "open: new znodes are open to everyone, whatever protects the source; "
     "copy: also restore ACLs whose logins have been replaced (default: copy "
     "the ACLs of a ZooKeeper or its backup, and otherwise inherit)"},
    {"inherit_acls", OPTION_BOOL, NULL, NULL, false,
     "yes: new znodes get the ACL of their parent instead of their original's; "
     "no: they are open if there is none to copy"},
    {"reader", OPTION_ENUM, "auto", "auto|general|fast", false,
     "how to read and watch: fast needs servers >= 3.6 (multiRead, recursive "
     "watches)"},
    {"digest", OPTION_STR, NULL, NULL, true,
     "credentials user:password, as env:NAME, file:PATH or cred:NAME"},
    {"sasl", OPTION_ENUM, "none", "none|digest-md5|gssapi", false,
     "log in with SASL: with user and password, or with Kerberos"},
    {"user", OPTION_STR, NULL, NULL, false, "user name for sasl=digest-md5"},
    {"password", OPTION_STR, NULL, NULL, true,
     "password of that user, as env:NAME, file:PATH or cred:NAME"},
    {"sasl_server", OPTION_STR, NULL, NULL, false,
     "SERVICE or SERVICE/HOST that the servers log in as (default: "
     "zookeeper/, and the endpoint's host)"},
    SERVERS_OPTIONS,
    {"session_timeout_ms", OPTION_MS, "10000", NULL, false,
     "session timeout to request; the server limits it according to its tick "
     "time; in milliseconds, or with a unit: 10s"},
    {"jute_maxbuffer", OPTION_UINT, "1048575", NULL, false,
     "the servers' jute.maxbuffer, which limits the size of a value"},
    {"max_session_bytes", OPTION_UINT, NULL, NULL, false,
     "the limit on the total length of the ephemeral "
     "copies' paths; 0: none (default: 90% of twice jute_maxbuffer)"},
    {NULL, OPTION_STR, NULL, NULL, false, NULL},
};

/* ---- opening ------------------------------------------------------------- */

struct opener {
	struct store *st;
	struct zk *zk;
	struct zk_client *client; /* to be shared, or one that others use */
	const struct servers_text *text;
	struct kv_err *err;
	int rv;
};

/* The value of a text option, or NULL; does nothing after a failure. */
static void read_text(struct opener *o, const char *name, char **out)
{
	if (o->rv == KV_OK) {
		o->rv = servers_option(o->text, name, out, o->err);
	}
}

/* The index of `text` among the choices "a|b|c". */
static int choice_of(const char *choices, const char *text)
{
	size_t n = strlen(text);
	int i = 0;

	while (strncmp(choices, text, n) != 0 ||
	       (choices[n] != '|' && choices[n] != '\0')) {
		choices = strchr(choices, '|') + 1;
		i++;
	}
	return i;
}

static int read_choice(struct opener *o, const char *name)
{
	const struct option_row *row = options;
	char *text = NULL;
	int choice = 0;

	while (strcmp(row->name, name) != 0) {
		row++;
	}
	read_text(o, name, &text);
	if (o->rv == KV_OK) {
		choice = choice_of(row->choices, text);
	}
	kv_free(text);
	return choice;
}

static uint32_t read_session_ms(struct opener *o)
{
	const struct uri *u = o->st->uri;
	uint64_t v = 0;

	if (o->rv == KV_OK) {
		o->rv = option_uint(options, u->options, u->n_options,
				    "session_timeout_ms", &v, o->err);
	}
	if (o->rv == KV_OK && !IN(1, v, MAX_MS)) {
		o->rv = kv_fail(o->err, KV_BAD_ARGUMENT,
				"zookeeper: option session_timeout_ms must be "
				"from 1 to %d",
				MAX_MS);
	}
	return (uint32_t)v;
}

/* The option jute_maxbuffer. No value is larger than VALUE_MOST, so a larger
 * packet is never needed. */
static size_t read_packet(struct opener *o)
{
	const struct uri *u = o->st->uri;
	uint64_t v = 0;

	if (o->rv == KV_OK) {
		o->rv = option_uint(options, u->options, u->n_options,
				    "jute_maxbuffer", &v, o->err);
	}
	if (o->rv == KV_OK && !IN(PACKET_LEAST, v, INT32_MAX)) {
		o->rv = kv_fail(o->err, KV_BAD_ARGUMENT,
				"zookeeper: option jute_maxbuffer must be from "
				"%d to %d",
				PACKET_LEAST, INT32_MAX);
	}
	return (size_t)KV_MIN(v, (uint64_t)VALUE_MOST + PACKET_LEAST);
}

static bool is_digest(const char *text)
{
	return strchr(text, ':') != NULL;
}

/* The option max_session_bytes; see store/internal/session_limit.h. */
static uint32_t read_session_limit(struct opener *o)
{
	const struct uri *u = o->st->uri;
	bool is_set = uri_option(u, "max_session_bytes") != NULL;
	uint64_t v = 0;

	if (o->rv == KV_OK) {
		o->rv =
		    option_uint(options, u->options, u->n_options,
				is_set ? "max_session_bytes" : "jute_maxbuffer",
				&v, o->err);
	}
	if (!is_set) {
		v = 2 * v * 90 / 100;
	}
	if (o->rv == KV_OK && v > UINT32_MAX) {
		o->rv = kv_fail(o->err, KV_BAD_ARGUMENT,
				"zookeeper: option max_session_bytes must be "
				"at most %u, or 0 for no limit",
				UINT32_MAX);
	}
	return (uint32_t)v;
}

/* With a file at the other end, the same znodes are keys as for any other kind
 * of store: it keeps directories as parents (backup.h). */
static void read_attr_options(struct opener *o)
{
	const struct store *st = o->st;
	struct zk *zk = o->zk;
	bool way_back = (st->flags & STORE_WAY_BACK) != 0;
	bool is_open = store_says(st, "acls", "open") ||
		       (st->flags & STORE_OPENS_ACLS) != 0;
	bool declines_to_inherit =
	    uri_option(st->uri, "inherit_acls") != NULL && !way_back &&
	    !store_leaves_attrs(st);
	bool peer_is_zk;

	zk->attrs = (st->flags & STORE_ATTRS) != 0;
	peer_is_zk = zk->attrs && store_kept(st) == STORE_KEPT_NONE;
	zk->reads_all_acls = peer_is_zk && !store_copies_acls(st) &&
			     store_says(st, "acls", "copy");
	zk->copy_acls = store_copies_acls(st) || zk->reads_all_acls;
	zk->always_inherits = store_inherits_acls(st);
	zk->inherits_acls =
	    !zk->copy_acls &&
	    (zk->always_inherits || (!is_open && !declines_to_inherit));
	zk->keeps_dirs = way_back && !peer_is_zk;
}

static void read_options(struct opener *o)
{
	struct zk *zk = o->zk;
	struct zk_session *s = &o->client->session;

	if (o->rv == KV_OK) {
		o->rv = servers_read(o->text, &s->servers, o->err);
	}
	zk->uri_data = (enum zk_data_mode)read_choice(o, "data");
	zk->uri_skips_ephemerals = read_choice(o, "ephemerals") == 1;
	if ((o->st->flags & STORE_HIDDEN) == 0) {
		zk->data = zk->uri_data;
		zk->skip_ephemerals = zk->uri_skips_ephemerals;
	}
	zk->all_dirs = (o->st->flags & STORE_DIRECTORIES) != 0;
	zk->leases = (o->st->flags & STORE_LEASES) != 0;
	read_attr_options(o);
	s->way = (enum zk_way)read_choice(o, "reader");
	s->digest = (struct secret){
	    .name = "digest", .fits = is_digest, .expected = "user:password"};
	if (o->rv == KV_OK) {
		o->rv = secret_read(o->text, &s->digest, o->err);
	}
	s->sasl.sched = s->sched;
	s->sasl.mech = (enum zk_sasl_mech)read_choice(o, "sasl");
	if (o->rv == KV_OK) {
		o->rv = zk_sasl_read(o->text, &s->sasl, o->err);
	}
	if (o->rv == KV_OK) {
		servers_warn(o->text, &s->servers, s->digest.text != NULL);
	}
	s->session_ms = read_session_ms(o);
	s->packet = read_packet(o);
	o->st->session_limit = read_session_limit(o);
}

/* Checks what the rows of `options` cannot express. */
static void check_options(struct opener *o)
{
	const struct uri *u = o->st->uri;
	const char *fault;

	if (o->rv != KV_OK) {
		return;
	}
	fault = u->prefix_n == 0
		    ? NULL
		    : zk_path_fault(slice_of(u->prefix, u->prefix_n));
	if (fault != NULL) {
		o->rv = kv_fail(o->err, KV_BAD_ARGUMENT,
				"zookeeper: the prefix cannot be a znode: it "
				"has %s",
				fault);
	}
}

static void set_root(struct opener *o)
{
	const struct uri *u = o->st->uri;

	if (o->rv != KV_OK) {
		return;
	}
	o->zk->root = u->prefix_n == 0 ? kv_strdup("/")
				       : kv_memdup(u->prefix, u->prefix_n);
	if (o->zk->root == NULL) {
		o->rv = kv_fail(o->err, KV_NO_MEMORY,
				"zookeeper: no memory to open");
		return;
	}
}

static void take_acls_from(struct store *copy, struct store_original original)
{
	struct zk *zk = zk_of(copy);
	bool is_export = (original.store->flags & STORE_SHOWS_ACLS) != 0 &&
			 strcmp(store_backend(original.store), "file") == 0;

	if (zk->copy_acls || is_export) {
		zk->original = original;
	}
}

static struct store_node prefix_node(const struct store *st)
{
	const struct zk *zk = zk_of(st);

	return zk->root_znode.there
		   ? zk_node_from(zk, slice_str("/"), &zk->root_znode.stat)
		   : (struct store_node){0};
}

/* Attrs that cannot be decoded fail their write. */
static const char *why_acl_is_unfit(const struct store *st, struct slice attrs)
{
	struct arena scratch = {0};
	struct zk_attrs acl;
	const char *why = zk_attrs_decode(&scratch, attrs, &acl, NULL) == KV_OK
			      ? zk_why_acl_is_unfit(zk_of(st)->session, &acl)
			      : NULL;

	arena_free(&scratch);
	return why;
}

static bool acl_is_copy(const struct store *st, struct slice attrs,
			struct slice original)
{
	struct arena scratch = {0};
	struct zk_attrs copy, acl;
	bool is_copy =
	    zk_attrs_decode(&scratch, attrs, &copy, NULL) == KV_OK &&
	    zk_attrs_decode(&scratch, original, &acl, NULL) == KV_OK &&
	    acl.n > 0 && zk_acl_is_copy(zk_of(st)->session, &copy, &acl);

	arena_free(&scratch);
	return is_copy;
}

static void listen_to_counters(struct store *st,
			       struct store_counter_listener *l)
{
	list_push_back(&zk_of(st)->counter_listeners, &l->link);
}

static void set_caps(struct store *st, const struct zk *zk)
{
	struct store_caps *caps = &st->caps;
	size_t packet = zk->session->packet;
	size_t other = OVERHEAD + KV_MIN(2 * st->uri->prefix_n, packet / 2);

	caps->retains_writes = true;
	caps->records_creation = true;
	caps->identifies_prefix = true;
	caps->atomic = true;
	caps->resumable = true;
	caps->hierarchical = true;
	caps->null_attrs = zk_attrs_null();
	caps->unversioned_attrs = zk->copy_acls;
	caps->denies_keys = true;
	caps->leases = true;
	caps->max_ops = ZK_MAX_OPS;
	caps->max_loose = ZK_MAX_LOOSE;
	/* A multi is one packet. One of a few operations fits into it. One of
	 * many may be refused as too large, and the caller then splits it. */
	caps->max_bytes = KV_MIN(packet, (size_t)ZK_MAX_PACKET) - other;
	/* When servers accept more, that is used for single large values only.
	 */
	caps->max_alone = packet > ZK_MAX_PACKET ? packet - other : 0;
	caps->max_value = KV_MAX(caps->max_bytes, caps->max_alone) - KEY_ROOM;
	caps->max_key = caps->max_bytes / 4;
	/* No write can be done later than this: servers refuse the requests of
	 * an expired session. */
	caps->write_timeout_ms =
	    KV_MAX(zk->session->session_ms, 10000U) + SESSION_SLACK_MS;
	caps->scan_page = PAGE;
}

static void gone(void *ctx)
{
	struct zk *zk = ctx;

	kv_free(zk->root);
	zk->root = NULL;
	if (zk->st != NULL) {
		store_closed(zk->st);
	}
}

static struct servers_text text_of(const struct uri *u)
{
	return (struct servers_text){
	    .who = "zookeeper",
	    .rows = options,
	    .given = u->options,
	    .n_given = u->n_options,
	    .endpoints = u->endpoints,
	    .n_endpoints = u->n_endpoints,
	    .default_port = DEFAULT_PORT,
	    .scheme = u->scheme,
	    .tls_scheme = "zks",
	};
}

static int zk_check(struct store *st, struct kv_err *err)
{
	struct servers_text text = text_of(st->uri);
	struct opener o = {st, zk_of(st), NULL, &text, err, KV_OK};

	text.only_check = true;
	o.client = kv_calloc(1, sizeof *o.client);
	if (o.client == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory to check the URI");
	}
	read_options(&o);
	check_options(&o);
	zk_client_drop(o.client);
	return o.rv;
}

static int zk_open(struct store *st, struct kv_err *err)
{
	struct zk *zk = zk_of(st);
	struct servers_text text = text_of(st->uri);
	struct opener o = {st, zk, NULL, &text, err, KV_OK};

	if (sched_uv(st->sched) == NULL) {
		return kv_fail(err, KV_CALL_NOT_SUPPORTED,
			       "zookeeper: needs a real network loop");
	}
	o.client = kv_calloc(1, sizeof *o.client);
	if (o.client == NULL) {
		return kv_fail(err, KV_NO_MEMORY,
			       "zookeeper: no memory to open");
	}
	o.client->session.sched = st->sched;
	text.roster = st->roster;
	read_options(&o);
	check_options(&o);
	set_root(&o);
	if (o.rv != KV_OK) {
		zk_client_drop(o.client);
	} else {
		o.rv = zk_client_share(o.client, st->shares, &zk->client, err);
	}
	if (o.rv != KV_OK) {
		gone(zk);
		return o.rv;
	}
	zk->st = st;
	zk->session = &zk->client->session;
	zk->root_znode.path = slice_str(zk->root);
	zk_root_add(zk->session, &zk->root_znode);
	set_caps(st, zk);
	zk_walks_init(zk);
	list_init(&zk->watched_dirs);
	list_init(&zk->counter_listeners);
	zk_locks_init(zk);
	zk_leases_init(zk);
	return KV_OK;
}

static void leases_closed(void *ctx)
{
	struct zk *zk = ctx;

	zk_root_remove(&zk->root_znode);
	zk_client_leave(zk->client, gone, zk);
}

static void locks_closed(void *ctx)
{
	struct zk *zk = ctx;

	zk_write_close(zk);
	zk_leases_close(zk, leases_closed, zk);
}

static void zk_close(struct store *st)
{
	struct zk *zk = zk_of(st);

	zk_walks_clear(zk);
	zk_watched_dirs_clear(zk);
	zk_locks_close(zk, locks_closed, zk);
}

static int zk_backup(struct store *st, struct store_backup *req)
{
	if (req->action == STORE_LIST_PARENTS) {
		return zk_parents_list(st, req);
	}
	if (req->action == STORE_RAISE_COUNTERS) {
		return zk_counters_of_parents(st, req);
	}
	return zk_parents_restore(st, req);
}

static void cancel_backup(struct store_backup *req)
{
	if (req->action == STORE_LIST_PARENTS) {
		zk_parents_list_cancel(req);
	} else if (req->action == STORE_RAISE_COUNTERS) {
		zk_counters_cancel(&req->req);
	} else {
		zk_parents_restore_cancel(req);
	}
}

static void zk_cancel(struct store *st KV_UNUSED, struct store_req *req)
{
	switch (req->kind) {
	case STORE_REQ_SCAN:
		zk_scan_cancel(kv_container_of(req, struct store_scan, req));
		break;
	case STORE_REQ_REVALIDATE:
		zk_revalidate_cancel(req);
		break;
	case STORE_REQ_WRITE:
		zk_write_cancel(kv_container_of(req, struct store_write, req));
		break;
	case STORE_REQ_NEXT:
		zk_changes_cancel(kv_container_of(req, struct store_next, req));
		break;
	case STORE_REQ_LEASE:
		zk_lease_cancel(
		    kv_container_of(req, struct store_lease_req, req));
		break;
	case STORE_REQ_COUNTERS:
		zk_counters_cancel(req);
		break;
	case STORE_REQ_BACKUP:
		cancel_backup(kv_container_of(req, struct store_backup, req));
		break;
	case STORE_REQ_LOCK:
		zk_lock_cancel(
		    kv_container_of(req, struct store_lock_req, req));
		break;
	default:
		break;
	}
}

/* The two ends must not contradict each other. */
static const char *const attrs_options[] = {"acls", NULL};

/* Other credentials may read other znodes. */
static const char *const view_options[] = {
    "data", "ephemerals", "acls", "digest", "sasl", "user", NULL};

static uint64_t progress_ms(const struct store *st)
{
	const struct zk_session *s = zk_of(st)->session;

	return s->up ? zk_conn_answered_ms(s->conn) : 0;
}

const struct store_ops store_zookeeper_ops = {
    .name = "zookeeper",
    .schemes = schemes,
    .options = options,
    .help = "ZooKeeper >= 3.4: zk://host:2181/path, zks:// with TLS",
    .store_size = sizeof(struct zk),
    .watch_size = ZK_WATCH_SIZE,
    .has_attrs = true,
    .attrs_options = attrs_options,
    .view_options = view_options,
    .has_leases = true,
    .has_servers = true,
    .open = zk_open,
    .check = zk_check,
    .scan = zk_scan,
    .changes = zk_changes,
    .wanted = zk_wanted,
    .confirm = zk_confirm,
    .unwatch = zk_unwatch,
    .write = zk_write,
    .room_behind = zk_room_behind,
    .turn = zk_write_turn,
    .lock = zk_lock,
    .unlock = zk_unlock,
    .renew = zk_renew,
    .overdue = zk_overdue,
    .lock_waits = true,
    .lease = zk_lease,
    .lease_end = zk_lease_end,
    .counters = zk_counters,
    .identify = zk_identify,
    .progress_ms = progress_ms,
    .backup = zk_backup,
    .revalidate = zk_revalidate,
    .take_acls_from = take_acls_from,
    .prefix_node = prefix_node,
    .why_acl_is_unfit = why_acl_is_unfit,
    .acl_is_copy = acl_is_copy,
    .listen_to_counters = listen_to_counters,
    .kept = STORE_KEPT_ZNODES,
    .cancel = zk_cancel,
    .close = zk_close,
    .check_key = zk_check_key,
};
