/* carry.c: what each pair carries, translates, quarantines or drops: a test for
 * each row of the table in deploy/docs/reference/what-is-copied.md, over all 16
 * pairs. One store of each kind serves them all; a pair of one kind is two
 * prefixes of it.
 *
 *   carry            KVTEST_ONLY is a name of the table below
 */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fixtures/zk_hand.h"
#include "tests/pairs/suite.h"

enum { SQLITE_MAX = 64 << 20, BIG = SQLITE_MAX + 1 };

/* A row's test of one pair. */
struct row {
	const char *name;
	void (*run)(struct suite *s);
	bool (*when)(const struct suite *s);
};

static bool is(const struct suite *s, enum end end, enum place_kind kind)
{
	return s->kind[end] == kind;
}

static void key_of(const struct suite *s, enum end end, const char *name,
		   char buf[512])
{
	(void)snprintf(buf, 512, "%s%s", s->prefix[end], name);
}

static void put_bytes(struct suite *s, const char *name, const char *value,
		      size_t n)
{
	char key[512];
	struct place_op op = {key, value, n};

	key_of(s, SOURCE, name, key);
	place_write(s->place[SOURCE], &op, 1);
}

static long long quarantined(struct suite *s)
{
	struct program_status st = {.quarantine = -1};

	CHECK(s, program_status(&s->agent, &st));
	return st.quarantine;
}

/* Is it listed, and the reason in words? */
static void check_listed(struct suite *s, const char *name, const char *reason)
{
	char *text = program_list(&s->agent, "quarantine", false);
	const char *at = strstr(text, name);
	const char *end = at == NULL ? NULL : strchr(at, '\n');
	const char *why = at == NULL ? NULL : strstr(at, reason);

	if (at == NULL || why == NULL || why > end) {
		print_error("%s, %s: %s\n", name, reason, text);
		suite_fail(s, "listed with the reason", __FILE__, __LINE__);
	}
	free(text);
}

/* ---- names ----------------------------------------------------------------*/

static const struct name {
	const char *name;
	const char *listed; /* as it is printed; NULL: the same */
	const char *fault;  /* what ZooKeeper has against it; NULL: nothing */
	bool binary;	    /* no UTF-8 */
} names[] = {
    {"/plain", NULL, NULL, false},
    {"/a b+c&d=e%f?g#h\"i\\j", NULL, NULL, false},
    {"/\xc3\xa9\xe4\xb8\xad", NULL, NULL, false},
    {"/up/and/down", NULL, NULL, false},
    {"/up/and", NULL, NULL, false},
    {"/a//b", NULL, "an empty segment", false},
    {"/trail/", NULL, "an empty segment", false},
    {"/a/./b", NULL, "a segment . or ..", false},
    {"/a/../b", NULL, "a segment . or ..", false},
    {"/line\nfeed", "/line%0Afeed", "control", false},
    {"/\xf0\x9f\x8c\xb1", "/%F0%9F%8C%B1", "beyond U+FFFF", false},
    {"/bin\xff\x01", "/bin%FF%01", "not UTF-8", true},
};

static bool place_holds(enum place_kind kind, const struct name *n)
{
	return !(kind == PLACE_ZK && n->fault != NULL) &&
	       !(kind == PLACE_CONSUL && n->binary);
}

static unsigned plant_names(struct suite *s)
{
	unsigned planted = 0;

	suite_route(s);
	for (size_t i = 0; i < KV_COUNT(names); i++) {
		if (place_holds(s->kind[SOURCE], &names[i])) {
			put_bytes(s, names[i].name, names[i].name,
				  strlen(names[i].name));
			planted++;
		}
	}
	return planted;
}

static void carries_names(struct suite *s)
{
	unsigned planted = plant_names(s);
	unsigned carried = 0;

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		carried += place_holds(s->kind[SOURCE], &names[i]) &&
			   place_holds(s->kind[TARGET], &names[i]);
	}
	suite_once(s, carried == planted ? 0 : 1, NULL);
	CHECK(s, suite_count(s, TARGET) == carried);
	CHECK(s, quarantined(s) == planted - carried);
	for (size_t i = 0; i < KV_COUNT(names); i++) {
		const struct name *n = &names[i];

		if (!place_holds(s->kind[SOURCE], n)) {
			continue;
		}
		if (place_holds(s->kind[TARGET], n)) {
			CHECK(s, suite_is(s, TARGET, n->name, n->name));
		} else {
			check_listed(s, n->listed == NULL ? n->name : n->listed,
				     is(s, TARGET, PLACE_ZK)
					 ? n->fault
					 : "not valid UTF-8");
		}
	}
}

static bool when_one_is_zk(const struct suite *s)
{
	return is(s, SOURCE, PLACE_ZK) != is(s, TARGET, PLACE_ZK);
}

/* To ZooKeeper: any name, within what Consul itself can say. From it: a name
 * that looks escaped is what it stands for. */
static void escapes_names(struct suite *s)
{
	const char *escape[] = {"--escape", "percent", NULL};
	unsigned planted = plant_names(s);

	if (is(s, SOURCE, PLACE_ZK)) {
		suite_route(s);
		suite_put(s, SOURCE, "/line%0Afeed", "decoded");
		planted = 1;
	}
	suite_once(s, 0, "--escape", "percent", NULL);
	CHECK(s, suite_count(s, TARGET) == planted);
	CHECK(s, program_diff_with(&s->agent, escape) == 0);
	if (is(s, SOURCE, PLACE_ZK)) {
		CHECK(s, suite_is(s, TARGET, "/line\nfeed", "decoded"));
	} else {
		CHECK(s, suite_is(s, TARGET, "/line%0Afeed", "/line\nfeed"));
	}
}

/* Names up to what the target takes; one byte more is too long. */
static size_t longest_name(enum place_kind kind)
{
	switch (kind) {
	case PLACE_ETCD:
		return 8192;
	case PLACE_CONSUL:
		return 23904;
	case PLACE_ZK: /* a packet is the limit, far above */
		return 1000000;
	default:
		return 65536;
	}
}

static bool when_source_is_sqlite(const struct suite *s)
{
	return is(s, SOURCE, PLACE_SQLITE);
}

static void put_long(struct suite *s, size_t n)
{
	char *key = malloc(n + 1);
	struct place_op op = {key, "long", 4};
	int head = snprintf(key, n + 1, "%s/", s->prefix[SOURCE]);

	memset(key + head, 'n', n - (size_t)head);
	key[n] = '\0';
	place_write(s->place[SOURCE], &op, 1);
	free(key);
}

/* The limit is of the stored name: with the prefix. */
static void carries_long_names(struct suite *s)
{
	struct program_status st;
	size_t most;

	suite_route(s);
	most = longest_name(s->kind[TARGET]) + strlen(s->prefix[SOURCE]) -
	       strlen(s->prefix[TARGET]);
	put_long(s, 4000);
	put_long(s, KV_MIN(most, (size_t)65536));
	suite_once(s, 0, NULL);
	CHECK(s, program_status(&s->agent, &st));
	CHECK(s, st.keys == 2);
	if (most < 65536) {
		put_long(s, most + 1);
		suite_once(s, 1, NULL);
		check_listed(s, "/nnnn", "");
		CHECK(s, quarantined(s) == 1);
	}
}

/* ---- values ---------------------------------------------------------------*/

/* The largest value that a target takes at this prefix, and what a source can
 * hold itself. */
static size_t largest_value(struct suite *s, enum place_kind kind)
{
	switch (kind) {
	case PLACE_ETCD:
		return 1531904;
	case PLACE_ZK:
		return 1047039 - 2 * strlen(s->prefix[TARGET]);
	case PLACE_CONSUL:
		return 524288;
	default:
		return SQLITE_MAX;
	}
}

/* More than the target takes: etcd's own limit is that of a request. */
static size_t too_large(struct suite *s, enum place_kind kind)
{
	return kind == PLACE_ETCD ? (size_t)1536 * 1024
				  : largest_value(s, kind) + 1;
}

static size_t source_holds(enum place_kind kind)
{
	switch (kind) {
	case PLACE_ETCD:
		return 1560000;
	case PLACE_ZK:
		return 1048000;
	case PLACE_CONSUL:
		return 524288;
	default:
		return BIG;
	}
}

static bool holds(struct suite *s, const char *name, const char *value,
		  size_t n)
{
	char key[512];
	size_t found_n = 0;
	char *found;
	bool same;

	key_of(s, TARGET, name, key);
	found = place_get(s->place[TARGET], key, &found_n);
	same = found != NULL && found_n == n && memcmp(found, value, n) == 0;
	free(found);
	return same;
}

/* The largest is carried; one byte more is quarantined, until it shrinks; what
 * grew over the limit keeps its old value until it is deleted. */
static void carries_values(struct suite *s)
{
	size_t size = source_holds(s->kind[SOURCE]);
	size_t most, over;
	char *value;

	suite_route(s);
	over = too_large(s, s->kind[TARGET]);
	most = KV_MIN(largest_value(s, s->kind[TARGET]), size);
	size = KV_MIN(size, over);
	value = malloc(size);
	assert_non_null(value);
	for (size_t i = 0; i < size; i++) {
		value[i] = (char)(i * 7 + i / 255);
	}
	suite_put(s, SOURCE, "/empty", "");
	put_bytes(s, "/large", value, most);
	put_bytes(s, "/grows", value, 10);
	suite_once(s, 0, NULL);
	CHECK(s, holds(s, "/large", value, most));
	CHECK(s, holds(s, "/empty", value, 0));
	if (over <= source_holds(s->kind[SOURCE])) {
		put_bytes(s, "/grows", value, over);
		put_bytes(s, "/over", value, over);
		suite_put(s, SOURCE, "/small", "goes on");
		suite_once(s, 1, NULL);
		CHECK(s, quarantined(s) == 2);
		check_listed(s, "/over", "bytes");
		CHECK(s, suite_is(s, TARGET, "/small", "goes on"));
		CHECK(s, suite_is(s, TARGET, "/over", NULL));
		CHECK(s, holds(s, "/grows", value, 10));
		put_bytes(s, "/over", value, 20);
		suite_del(s, SOURCE, "/grows");
		suite_once(s, 0, NULL);
		CHECK(s, quarantined(s) == 0);
		CHECK(s, holds(s, "/over", value, 20));
		CHECK(s, suite_is(s, TARGET, "/grows", NULL));
	}
	free(value);
}

/* ---- what only Consul has -------------------------------------------------*/

/* The member of the key's entry; NULL: there is none. Free it. */
static json_t *consul_member(struct suite *s, enum end end, const char *name,
			     const char *member)
{
	char path[512];
	char *text = NULL;
	json_t *all, *v;

	(void)snprintf(path, sizeof path, "/v1/kv%s%s", s->prefix[end], name);
	(void)consul_server_call(place_consul(s->place[end]), "GET", path, NULL,
				 &text);
	all = json_loads(text == NULL ? "" : text, 0, NULL);
	v = json_object_get(json_array_get(all, 0), member);
	json_incref(v);
	json_decref(all);
	free(text);
	return v;
}

static void put_flags(struct suite *s, const char *name, const char *flags)
{
	char path[512];

	(void)snprintf(path, sizeof path, "/v1/kv%s%s?flags=%s",
		       s->prefix[SOURCE], name, flags);
	assert_int_equal(consul_server_call(place_consul(s->place[SOURCE]),
					    "PUT", path, "v", NULL),
			 200);
}

static bool flags_are(struct suite *s, const char *name, long long flags)
{
	json_t *v = consul_member(s, TARGET, name, "Flags");
	bool are = v != NULL && json_integer_value(v) == flags;

	json_decref(v);
	return are;
}

/* From Consul to Consul they are carried, also when they alone change; others
 * have no such thing. */
static void carries_flags(struct suite *s)
{
	suite_route(s);
	put_flags(s, "/k", "42");
	suite_put(s, SOURCE, "/none", "v");
	suite_follow(s, NULL);
	AWAIT(s, suite_is(s, TARGET, "/k", "v"));
	if (is(s, TARGET, PLACE_CONSUL)) {
		CHECK(s, flags_are(s, "/k", 42));
		CHECK(s, flags_are(s, "/none", 0));
		put_flags(s, "/k", "43");
		AWAIT(s, flags_are(s, "/k", 43));
	} else {
		put_flags(s, "/k", "43");
		suite_put(s, SOURCE, "/last", "v");
		AWAIT(s, suite_is(s, TARGET, "/last", "v"));
	}
	suite_settled(s, 0);
	suite_stop(s);
}

/* ---- keys that go by themselves -------------------------------------------*/

/* A key that lives as long as something else. */
struct mortal {
	zhandle_t *hand;
	char id[64];
};

static void give_birth_etcd(struct suite *s, struct mortal *m)
{
	struct etcd_server *server = place_etcd(s->place[SOURCE]);
	char key[512], lease[96];
	char *out = NULL;

	assert_int_equal(
	    etcd_server_ctl(server, &out, "lease", "grant", "600", NULL), 0);
	assert_int_equal(sscanf(out, "lease %60s", m->id), 1);
	free(out);
	key_of(s, SOURCE, "/mortal", key);
	(void)snprintf(lease, sizeof lease, "--lease=%s", m->id);
	assert_int_equal(
	    etcd_server_ctl(server, NULL, "put", lease, key, "alive", NULL), 0);
}

static void give_birth_consul(struct suite *s, struct mortal *m)
{
	struct consul_server *server = place_consul(s->place[SOURCE]);
	char path[512];
	char *out = NULL;
	json_t *id;

	assert_int_equal(consul_server_call(server, "PUT", "/v1/session/create",
					    "{\"Behavior\":\"delete\"}", &out),
			 200);
	id = json_loads(out, 0, NULL);
	(void)snprintf(m->id, sizeof m->id, "%s",
		       json_string_value(json_object_get(id, "ID")));
	json_decref(id);
	free(out);
	(void)snprintf(path, sizeof path, "/v1/kv%s/mortal?acquire=%s",
		       s->prefix[SOURCE], m->id);
	assert_int_equal(consul_server_call(server, "PUT", path, "alive", NULL),
			 200);
}

static void give_birth(struct suite *s, struct mortal *m)
{
	char key[512];

	if (is(s, SOURCE, PLACE_ETCD)) {
		give_birth_etcd(s, m);
	} else if (is(s, SOURCE, PLACE_CONSUL)) {
		give_birth_consul(s, m);
	} else {
		m->hand = zk_hand_open(
		    zk_server_endpoints(place_zk(s->place[SOURCE])), 10000);
		key_of(s, SOURCE, "/mortal", key);
		(void)zk_hand_make(m->hand, key, "alive", 5, ZOO_EPHEMERAL);
	}
}

static void let_die(struct suite *s, struct mortal *m)
{
	char path[128];

	if (is(s, SOURCE, PLACE_ETCD)) {
		assert_int_equal(etcd_server_ctl(place_etcd(s->place[SOURCE]),
						 NULL, "lease", "revoke", m->id,
						 NULL),
				 0);
	} else if (is(s, SOURCE, PLACE_CONSUL)) {
		(void)snprintf(path, sizeof path, "/v1/session/destroy/%s",
			       m->id);
		assert_int_equal(
		    consul_server_call(place_consul(s->place[SOURCE]), "PUT",
				       path, NULL, NULL),
		    200);
	} else {
		zk_hand_close(m->hand);
	}
}

/* Bound to nothing at the target? */
static bool is_plain(struct suite *s)
{
	char key[512];
	struct Stat st;
	zhandle_t *hand;
	json_t *session;
	char *out = NULL;
	bool plain = true;

	key_of(s, TARGET, "/mortal", key);
	if (is(s, TARGET, PLACE_ZK)) {
		hand = zk_hand_open(
		    zk_server_endpoints(place_zk(s->place[TARGET])), 10000);
		plain = zk_hand_stat(hand, key, &st) && st.ephemeralOwner == 0;
		zk_hand_close(hand);
	} else if (is(s, TARGET, PLACE_CONSUL)) {
		session = consul_member(s, TARGET, "/mortal", "Session");
		plain = session == NULL;
		json_decref(session);
	} else if (is(s, TARGET, PLACE_ETCD)) {
		plain = etcd_server_ctl(place_etcd(s->place[TARGET]), &out,
					"get", key, "-w", "json", NULL) == 0 &&
			strstr(out, "\"kvs\"") != NULL &&
			strstr(out, "\"lease\"") == NULL;
		free(out);
	}
	return plain;
}

static bool when_source_has_leases(const struct suite *s)
{
	return !is(s, SOURCE, PLACE_SQLITE);
}

/* The copy of a leased key is leased too, except in a file, and goes with its
 * original. */
static void leased_keys_stay_leased(struct suite *s)
{
	struct mortal m = {.hand = NULL};

	suite_route(s);
	suite_put(s, SOURCE, "/stays", "v");
	give_birth(s, &m);
	suite_follow(s, NULL);
	AWAIT(s, suite_is(s, TARGET, "/mortal", "alive"));
	CHECK(s, is_plain(s) == is(s, TARGET, PLACE_SQLITE));
	let_die(s, &m);
	AWAIT(s, suite_is(s, TARGET, "/mortal", NULL));
	CHECK(s, suite_is(s, TARGET, "/stays", "v"));
	suite_settled(s, 0);
	suite_stop(s);
}

/* ---- what only ZooKeeper has ----------------------------------------------*/

static bool when_source_is_zk(const struct suite *s)
{
	return is(s, SOURCE, PLACE_ZK);
}

static zhandle_t *hand_of(struct suite *s, enum end end)
{
	return zk_hand_open(zk_server_endpoints(place_zk(s->place[end])),
			    10000);
}

static void make(zhandle_t *hand, const char *key, const char *value, int mode)
{
	int rc = zoo_create2_ttl(
	    hand, key, value, (int)strlen(value), &ZOO_OPEN_ACL_UNSAFE, mode,
	    mode == ZOO_PERSISTENT_WITH_TTL ? 600000 : -1, NULL, 0, NULL);

	if (rc != ZOK) {
		fail_msg("create %s: %s", key, zerror(rc));
	}
}

/* Null data of a leaf is an empty value elsewhere, and null at another
 * ZooKeeper; null above others is only a directory. */
static void null_data(struct suite *s)
{
	zhandle_t *hand = hand_of(s, SOURCE);
	char key[512];

	suite_route(s);
	suite_put(s, SOURCE, "/dir/below", "v");
	suite_put(s, SOURCE, "/empty", "");
	key_of(s, SOURCE, "/null", key);
	(void)zk_hand_make(hand, key, NULL, 0, 0);
	zk_hand_close(hand);
	suite_once(s, 0, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_is(s, TARGET, "/null", ""));
	CHECK(s, suite_is(s, TARGET, "/dir", NULL));
	if (is(s, TARGET, PLACE_ZK)) {
		hand = hand_of(s, TARGET);
		key_of(s, TARGET, "/null", key);
		CHECK(s, zk_hand_holds(hand, key, NULL));
		key_of(s, TARGET, "/empty", key);
		CHECK(s, zk_hand_holds(hand, key, ""));
		zk_hand_close(hand);
	}
}

/* Names of sequential znodes, containers, znodes with a TTL: plain keys. */
static void kinds_of_znodes(struct suite *s)
{
	const struct {
		const char *name;
		int mode;
	} made[] = {{"/ttl", ZOO_PERSISTENT_WITH_TTL},
		    {"/container", ZOO_CONTAINER},
		    {"/seq-", ZOO_PERSISTENT_SEQUENTIAL},
		    {"/seq-", ZOO_PERSISTENT_SEQUENTIAL}};
	zhandle_t *hand = hand_of(s, SOURCE);
	char key[512];

	suite_route(s);
	suite_put(s, SOURCE, "/first", "v");
	for (size_t i = 0; i < KV_COUNT(made); i++) {
		key_of(s, SOURCE, made[i].name, key);
		make(hand, key, made[i].name, made[i].mode);
	}
	suite_follow(s, NULL);
	suite_settled(s, 0);
	CHECK(s, suite_is(s, TARGET, "/ttl", "/ttl"));
	CHECK(s, suite_is(s, TARGET, "/container", "/container"));
	CHECK(s, suite_is(s, TARGET, "/seq-0000000003", "/seq-"));
	CHECK(s, suite_is(s, TARGET, "/seq-0000000004", "/seq-"));
	suite_del(s, SOURCE, "/ttl");
	suite_del(s, SOURCE, "/container");
	suite_settled(s, 0);
	CHECK(s, suite_count(s, TARGET) == 3);
	suite_stop(s);
	zk_hand_close(hand);
}

/* What the route may not read is listed; what it may read by its credentials is
 * carried. Only acls=open lets it reach a server that needs no login. */
static void access_lists(struct suite *s)
{
	zhandle_t *hand = hand_of(s, SOURCE);
	char key[512];

	suite_route(s);
	suite_put(s, SOURCE, "/open", "v");
	suite_put(s, SOURCE, "/mine", "v");
	zk_hand_auth(hand, "m:mpw");
	key_of(s, SOURCE, "/mine", key);
	zk_hand_close_off(hand, key);
	suite_once(s, 1, NULL);
	check_listed(s, "/mine", "does not let it be read");
	CHECK(s, suite_is(s, TARGET, "/open", "v"));
	CHECK(s, suite_is(s, TARGET, "/mine", NULL));
	suite_route(s);
	suite_put(s, SOURCE, "/mine", "v");
	key_of(s, SOURCE, "/mine", key);
	zk_hand_close_off(hand, key);
	assert_int_equal(setenv("KVTEST_DIGEST", "m:mpw", 1), 0);
	(void)strncat(s->uri[SOURCE], "?digest=env:KVTEST_DIGEST",
		      PLACE_URI_MAX - strlen(s->uri[SOURCE]) - 1);
	if (is(s, TARGET, PLACE_ZK) || is(s, TARGET, PLACE_ETCD)) {
		suite_once(s, s->kind[TARGET] == PLACE_ZK ? 1 : 3, NULL);
		CHECK(s, suite_is(s, TARGET, "/mine", NULL));
		(void)strncat(s->uri[SOURCE], "&acls=open",
			      PLACE_URI_MAX - strlen(s->uri[SOURCE]) - 1);
	}
	suite_once(s, 0, NULL);
	CHECK(s, suite_is(s, TARGET, "/mine", "v"));
	zk_hand_open_up(hand, key);
	zk_hand_close(hand);
}

/* ---- transactions, versions -----------------------------------------------*/

/* The index that the write of a key got at the target; 0: there is no key. */
static long long index_of(struct suite *s, const char *name)
{
	char key[512];
	struct Stat st;
	zhandle_t *hand;
	json_t *v;
	char *out = NULL;
	long long index = 0;

	key_of(s, TARGET, name, key);
	if (is(s, TARGET, PLACE_ZK)) {
		hand = hand_of(s, TARGET);
		index = zk_hand_stat(hand, key, &st) ? (long long)st.mzxid : 0;
		zk_hand_close(hand);
	} else if (is(s, TARGET, PLACE_CONSUL)) {
		v = consul_member(s, TARGET, name, "ModifyIndex");
		index = v == NULL ? 0 : json_integer_value(v);
		json_decref(v);
	} else {
		assert_int_equal(etcd_server_ctl(place_etcd(s->place[TARGET]),
						 &out, "get", key, "-w", "json",
						 NULL),
				 0);
		v = json_loads(out, 0, NULL);
		index = json_integer_value(json_object_get(
		    json_array_get(json_object_get(v, "kvs"), 0),
		    "mod_revision"));
		json_decref(v);
		free(out);
	}
	return index;
}

static bool when_transactions_show(const struct suite *s)
{
	return when_source_tells_past(s) && !is(s, TARGET, PLACE_SQLITE);
}

/* One of the source is one of the target: all its keys got the same index. */
static void carries_transactions(struct suite *s)
{
	suite_route(s);
	suite_put(s, SOURCE, "/first", "v");
	suite_follow(s, NULL);
	suite_fill(s, SOURCE, 1, 50, "together");
	suite_settled(s, 0);
	for (unsigned i = 2; i <= 50; i += 16) {
		char name[16];

		(void)snprintf(name, sizeof name, "/k%u", i);
		CHECK(s, index_of(s, name) == index_of(s, "/k1"));
	}
	suite_stop(s);
}

/* Only the newest value: what was before, how often and when, is not there. */
static void history_is_not_carried(struct suite *s)
{
	char key[512];
	struct Stat st;
	zhandle_t *hand;
	char *out = NULL;

	suite_route(s);
	suite_put(s, SOURCE, "/k", "1");
	suite_put(s, SOURCE, "/k", "2");
	suite_put(s, SOURCE, "/k", "3");
	suite_once(s, 0, NULL);
	CHECK(s, suite_is(s, TARGET, "/k", "3"));
	key_of(s, TARGET, "/k", key);
	if (is(s, TARGET, PLACE_ZK)) {
		hand = hand_of(s, TARGET);
		CHECK(s, zk_hand_stat(hand, key, &st) && st.version == 0);
		zk_hand_close(hand);
	} else if (is(s, TARGET, PLACE_ETCD)) {
		CHECK(s, etcd_server_ctl(place_etcd(s->place[TARGET]), &out,
					 "get", key, "-w", "json", NULL) == 0);
		CHECK(s, strstr(out, "\"version\":1,") != NULL);
		free(out);
	}
}

static void carries_prefix_value(struct suite *s)
{
	suite_route(s);
	suite_put(s, SOURCE, "/k", "v");
	suite_put(s, SOURCE, "", "at the prefix");
	suite_once(s, 0, NULL);
	CHECK(s, suite_is(s, TARGET, "/k", "v"));
	CHECK(s, suite_is(s, TARGET, "", "at the prefix"));
}

/* ---- all pairs ------------------------------------------------------------*/

static const struct row rows[] = {
    {"carries_names", carries_names, NULL},
    {"escapes_names", escapes_names, when_one_is_zk},
    {"carries_long_names", carries_long_names, when_source_is_sqlite},
    {"carries_values", carries_values, NULL},
    {"carries_flags", carries_flags, when_source_is_consul},
    {"leased_keys_stay_leased", leased_keys_stay_leased,
     when_source_has_leases},
    {"null_data", null_data, when_source_is_zk},
    {"kinds_of_znodes", kinds_of_znodes, when_source_is_zk},
    {"access_lists", access_lists, when_source_is_zk},
    {"carries_transactions", carries_transactions, when_transactions_show},
    {"history_is_not_carried", history_is_not_carried, NULL},
    {"carries_prefix_value", carries_prefix_value, NULL},
};

/* test_dir_mirror.sh checks what a folder carries. */
enum { KINDS = PLACE_DIR };

struct all {
	struct suite s;
	struct place *places[KINDS];
};

struct run {
	struct all *all;
	const struct row *row;
};

static void run_row(void **state)
{
	struct run *r = *state;
	struct suite *s = &r->all->s;

	for (unsigned i = 0; i < KINDS * KINDS; i++) {
		s->kind[SOURCE] = (enum place_kind)(i / KINDS);
		s->kind[TARGET] = (enum place_kind)(i % KINDS);
		s->place[SOURCE] = r->all->places[s->kind[SOURCE]];
		s->place[TARGET] = r->all->places[s->kind[TARGET]];
		if (r->row->when == NULL || r->row->when(s)) {
			unsigned long long from = process_clock();

			r->row->run(s);
			print_message("  %s to %s: %llu ms\n",
				      place_name(s->kind[SOURCE]),
				      place_name(s->kind[TARGET]),
				      process_clock() - from);
		}
	}
}

static void all_open(struct all *all)
{
	memset(all, 0, sizeof *all);
	temp_dir(all->s.dir, "carry");
	for (unsigned i = 0; i < KINDS; i++) {
		enum place_kind kind = (enum place_kind)i;

		all->places[i] = place_open(kind, place_name(kind), false);
	}
}

static void all_close(struct all *all)
{
	if (all->s.agent.pid > 0) {
		process_kill(all->s.agent.pid);
	}
	for (unsigned i = 0; i < KINDS; i++) {
		place_free(all->places[i]);
	}
	temp_remove(all->s.dir);
}

int main(void)
{
	struct CMUnitTest tests[KV_COUNT(rows)];
	struct run runs[KV_COUNT(rows)];
	const char *only = getenv("KVTEST_ONLY");
	struct all all;
	size_t n = 0;
	int failed;

	for (unsigned i = 0; i < KINDS; i++) {
		const char *missing = place_missing((enum place_kind)i);

		if (missing != NULL) {
			print_message("SKIP: %s\n", missing);
			return 77;
		}
	}
	all_open(&all);
	for (size_t i = 0; i < KV_COUNT(rows); i++) {
		if (only == NULL || strcmp(only, rows[i].name) == 0) {
			runs[n] = (struct run){&all, &rows[i]};
			tests[n] =
			    (struct CMUnitTest){.name = rows[i].name,
						.test_func = run_row,
						.initial_state = &runs[n]};
			n++;
		}
	}
	failed =
	    _cmocka_run_group_tests("what is carried", tests, n, NULL, NULL);
	all_close(&all);
	return failed;
}
