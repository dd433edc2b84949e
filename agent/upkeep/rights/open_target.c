/* open_target.c: refuses a route from a URI with a login to an open server. */
#include "agent/upkeep/rights/open_target.h"

#include "agent/context/text/command_text.h"
#include "store/internal/znode_acl.h"

#define OR_ACCEPT ", or accept that with acls=open in the target's URI"
#define ONLY_SOURCE_ASKS                                                      \
	"the source turns away clients without a login, and the target does " \
	"not, so everybody could read the copies whose ACL is open; make "    \
	"the target require a login" OR_ACCEPT

#define WOULD_INHERIT_OPEN                                                  \
	"the source needs a login, but the copy would inherit an ACL that " \
	"lets everybody read it; protect its parent, with cdrwa for "       \
	"kvmirror" OR_ACCEPT

#define COPY_IS_OPEN                                                         \
	"the source needs a login, but everybody could read the new value, " \
	"because the znode is open; protect the earlier copies with setAcl " \
	"-R, with cdrwa for kvmirror" OR_ACCEPT

static bool is_backend(const struct store *st, const char *name)
{
	return strcmp(store_backend(st), name) == 0;
}

static bool applies(const struct store *source, const struct store *target)
{
	bool is_accepted = store_says(target, "acls", "open") ||
			   (is_backend(source, "zookeeper") &&
			    store_says(source, "acls", "open"));
	/* In a dry run, "empty" stands for a file that does not exist yet. */
	bool is_server =
	    store_uri(target)->n_endpoints > 0 && !is_backend(target, "empty");

	return store_has_login(source) && is_server && !is_accepted;
}

static int refuse(const struct store *target, const char *why,
		  const char *remedy, struct kv_err *err)
{
	return kv_fail(err, KV_REFUSED,
		       "the source needs a login, but %s, so everybody could "
		       "read the copies at %s; %s" OR_ACCEPT,
		       why, store_uri(target)->shown, remedy);
}

int open_target_check_uris(const struct store *source,
			   const struct store *target, bool copies_acls,
			   struct kv_err *err)
{
	if (!applies(source, target) || copies_acls ||
	    store_has_login(target)) {
		return KV_OK;
	}
	return refuse(target, "the target's URI has none",
		      "protect the target and add its login to the URI", err);
}

bool open_target_is_exempt(const struct route_env *env)
{
	return env->conf->way_back || env->rejoins;
}

/* ---- what must be found out ---- */

static void go_on(struct open_target *o);

static void end_check(struct open_target *o)
{
	if (o->u->run->canceled) {
		(void)kv_fail(&o->err, KV_CANCELED, "the route has restarted");
	}
	o->has_passed = o->err.status == KV_OK && o->no_public_keys == NULL;
	o->done(o->ctx, &o->err);
}

static void continue_check(struct open_target *o)
{
	if (scope_end(&o->asking) && o->err.status == KV_OK) {
		go_on(o);
	} else {
		end_check(o);
	}
}

static void closed_cb(void *ctx)
{
	struct open_target *o = ctx;

	o->anonymous = NULL;
	continue_check(o);
}

static void cancel_scan(void *ctx)
{
	struct open_target *o = ctx;

	if (o->scan.cb != NULL) {
		store_cancel(&o->scan.req);
	}
}

/* A server that requires a certificate just ends the connection. It has
 * answered the route a moment ago. */
static void scan_cb(struct store_scan *scan)
{
	struct open_target *o = scan->data;
	bool is_source = o->asked == &o->source;
	const struct store *st =
	    is_source ? o->u->env->source : o->u->env->target;
	const struct store_page *page = scan->page;

	if (page != NULL) {
		*o->asked = page->n > 0 && page->pairs[0].unreadable
				? ADMITS_LOGINS
				: ADMITS_EVERYBODY;
	} else if (scan->err.status == KV_DENIED ||
		   uri_option(store_uri(st), "cert") != NULL) {
		*o->asked = ADMITS_LOGINS;
	} else {
		o->err = scan->err;
		(void)kv_wrap(&o->err,
			      "testing what the server allows without a login");
		blame_store(&o->err, is_source ? COUNT_SOURCE : COUNT_TARGET);
	}
	store_page_free(scan->page);
	scan->cb = NULL;
	store_close(o->anonymous, closed_cb, o);
}

static char *without_login(const struct store *st)
{
	static const char *const names[] = {"user",   "password", "token",
					    "digest", "sasl",	  "sasl_server",
					    "cert",   "key"};
	char *uri = kv_strdup(store_uri(st)->text);

	for (size_t i = 0; i < KV_COUNT(names); i++) {
		char *shorter = command_without_option(uri, names[i]);

		kv_free(uri);
		uri = shorter;
	}
	return uri;
}

static void ask_without_login(struct open_target *o, const struct store *st,
			      enum admits *answer)
{
	char *uri = without_login(st);
	bool is_zookeeper = is_backend(st, "zookeeper");
	/* Consul may show a stranger some keys, and hide others. */
	unsigned flags = answer == &o->source ? STORE_TESTS_ACLS : 0;

	o->err.status = store_open(o->registry, o->u->env->sched, uri, flags,
				   &o->anonymous, &o->err);
	kv_free(uri);
	if (o->err.status != KV_OK) {
		end_check(o);
		return;
	}
	o->asked = answer;
	o->key = slice_str("/kvmirror-access-test");
	o->scan = (struct store_scan){.keys = is_zookeeper ? NULL : &o->key,
				      .n_keys = is_zookeeper ? 0 : 1,
				      .origin_only = is_zookeeper,
				      .names_only = is_zookeeper,
				      .cb = scan_cb,
				      .data = o};
	scope_begin(o->u->run, &o->asking, cancel_scan, o);
	if (store_scan(o->anonymous, &o->scan) != KV_OK) {
		scan_cb(&o->scan);
	}
}

static void prefix_cb(struct store_backup *req)
{
	struct open_target *o = req->data;

	o->err = req->err;
	continue_check(o);
}

/* A missing prefix inherits the ACL of a znode above it. */
static void read_prefix(struct open_target *o, struct store *st)
{
	(void)!store_parents_add(&o->prefix,
				 (struct store_parent){.key = slice_str("/")});
	o->req = (struct store_backup){.action = STORE_READ_PARENTS,
				       .parents = &o->prefix,
				       .looks_above = true,
				       .cb = prefix_cb,
				       .data = o};
	upkeep_request(o->u, &o->asking, &o->req.req);
	if (store_backup(st, &o->req) != KV_OK) {
		prefix_cb(&o->req);
	}
}

/* ---- the verdicts ----
 *
 * If a question has to ask a server, go_on() begins again with its answer. */

enum answer { NO, YES, ASKS };

static enum answer admits_everybody(struct open_target *o, enum count_side side)
{
	const struct store *st =
	    side == COUNT_SOURCE ? o->u->env->source : o->u->env->target;
	enum admits *known = side == COUNT_SOURCE ? &o->source : &o->target;

	if (!store_has_login(st)) {
		return YES;
	}
	if (*known == ADMITS_UNKNOWN) {
		ask_without_login(o, st, known);
		return ASKS;
	}
	return *known == ADMITS_EVERYBODY ? YES : NO;
}

static enum answer requires_login(struct open_target *o, enum count_side side)
{
	static const enum answer opposite[] = {
	    [NO] = YES, [YES] = NO, [ASKS] = ASKS};

	return opposite[admits_everybody(o, side)];
}

static enum answer has_public_prefix(struct open_target *o, struct store *st)
{
	const struct store_parent *prefix = o->prefix.items;

	if (o->prefix.n == 0) {
		read_prefix(o, st);
		return ASKS;
	}
	return !prefix->hides_acl && znode_acl_is_public(prefix->attrs) ? YES
									: NO;
}

static enum answer judge_copied_acls(struct open_target *o)
{
	enum answer answer = requires_login(o, COUNT_SOURCE);

	if (answer == YES) {
		answer = admits_everybody(o, COUNT_TARGET);
	}
	if (answer == YES) {
		o->no_public_keys = ONLY_SOURCE_ASKS;
		answer = has_public_prefix(o, o->u->env->source);
	}
	if (answer == YES) {
		(void)kv_fail(&o->err, KV_REFUSED, ONLY_SOURCE_ASKS);
	}
	return answer;
}

static enum answer judge_inherited_acls(struct open_target *o)
{
	struct store *target = o->u->env->target;
	bool inherits = uri_option(store_uri(target), "inherit_acls") == NULL ||
			store_inherits_acls(target);
	enum answer answer = inherits ? has_public_prefix(o, target) : YES;

	if (answer == NO) {
		o->no_public_heirs = WOULD_INHERIT_OPEN;
		o->no_open_copies = COPY_IS_OPEN;
	}
	if (answer == YES) {
		answer = admits_everybody(o, COUNT_TARGET);
	}
	if (answer == YES && inherits) {
		(void)refuse(
		    target, "new znodes would inherit an open ACL",
		    "create the prefix with an ACL that has cdrwa for "
		    "kvmirror (and protect earlier copies with setAcl -R)",
		    &o->err);
	} else if (answer == YES) {
		(void)refuse(target, "new znodes would be open",
			     "remove inherit_acls=no", &o->err);
	}
	return answer;
}

/* Consul accepts any token while its ACLs are off, so a configuration may have
 * tokens before either side checks them. */
static enum answer judge_server(struct open_target *o)
{
	const struct route_env *env = o->u->env;
	enum answer answer = admits_everybody(o, COUNT_TARGET);

	if (answer == YES && is_backend(env->target, "consul") &&
	    !is_backend(env->source, "zookeeper")) {
		answer = requires_login(o, COUNT_SOURCE);
	}
	if (answer == YES) {
		(void)refuse(env->target, "the target also answers without one",
			     "turn its authentication on", &o->err);
	}
	return answer;
}

static void go_on(struct open_target *o)
{
	const struct store *target = o->u->env->target;
	enum answer answer;

	if (store_copies_acls(target)) {
		answer = judge_copied_acls(o);
	} else if (is_backend(target, "zookeeper")) {
		answer = judge_inherited_acls(o);
	} else {
		answer = judge_server(o);
	}
	if (answer != ASKS) {
		end_check(o);
	}
}

void open_target_check(struct open_target *o,
		       void (*done)(void *ctx, const struct kv_err *err),
		       void *ctx)
{
	const struct route_env *env = o->u->env;

	kv_err_clear(&o->err);
	o->done = done;
	o->ctx = ctx;
	if (o->has_passed || open_target_is_exempt(env) ||
	    !applies(env->source, env->target)) {
		end_check(o);
		return;
	}
	if (open_target_check_uris(env->source, env->target,
				   store_copies_acls(env->target),
				   &o->err) != KV_OK ||
	    o->registry == NULL) {
		end_check(o);
		return;
	}
	o->source = o->target = ADMITS_UNKNOWN;
	o->no_public_keys = o->no_public_heirs = o->no_open_copies = NULL;
	store_parents_free(&o->prefix);
	go_on(o);
}

void open_target_clear(struct open_target *o)
{
	store_parents_free(&o->prefix);
}
