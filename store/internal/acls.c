/* acls.c: passes the calls of acls.h on to the backend. */
#include "store/internal/acls.h"

#include "store/internal/page_nodes.h"
#include "store/internal/znode_acl.h"
#include "store/store_ops.h"

bool store_says(const struct store *st, const char *name, const char *value)
{
	const char *given = uri_option(st->uri, name);
	char *text = NULL;
	bool is_equal = given != NULL &&
			option_resolve(name, given, &text, NULL) == KV_OK &&
			strcmp(text, value) == 0;

	kv_free(text);
	return is_equal;
}

bool store_has_login(const struct store *st)
{
	static const char *const logins[] = {"user", "token", "digest", "cert"};

	for (size_t i = 0; i < KV_COUNT(logins); i++) {
		if (uri_option(st->uri, logins[i]) != NULL) {
			return true;
		}
	}
	return store_says(st, "sasl", "gssapi");
}

bool store_inherits_acls(const struct store *st)
{
	const struct uri *u = st->uri;
	bool inherits = false;

	return uri_option(u, "inherit_acls") != NULL &&
	       option_bool(st->ops->options, u->options, u->n_options,
			   "inherit_acls", &inherits, NULL) == KV_OK &&
	       inherits;
}

bool store_must_guess_acls(const struct store *st)
{
	return store_has_login(st) && uri_option(st->uri, "acls") == NULL &&
	       uri_option(st->uri, "inherit_acls") == NULL;
}

bool store_copies_acls(const struct store *st)
{
	return (st->flags & (STORE_COPIES_ACLS | STORE_KEEPS_ACLS)) != 0;
}

const char *store_why_acl_is_unfit(const struct store *st, struct slice attrs)
{
	if (st->ops->why_acl_is_unfit == NULL || !znode_acl_is_set(attrs)) {
		return NULL;
	}
	return st->ops->why_acl_is_unfit(st, attrs);
}

bool store_acl_is_copy(const struct store *st, struct slice attrs,
		       struct slice original)
{
	if (znode_acl_eq(attrs, original)) {
		return true;
	}
	return st->ops->acl_is_copy != NULL &&
	       st->ops->acl_is_copy(st, attrs, original);
}

struct store_node store_prefix_node(const struct store *st)
{
	if (st->ops->prefix_node == NULL) {
		return (struct store_node){0};
	}
	return st->ops->prefix_node(st);
}

void store_take_acls_from(struct store *copy, struct store_original original)
{
	if (copy->ops->take_acls_from != NULL) {
		copy->ops->take_acls_from(copy, original);
	}
}

void store_set_acl_rules(struct store *st, const struct store_acl_rules *rules)
{
	st->acl_rules = rules;
}

void store_limit_way_back(const struct store *from, const struct store *to,
			  bool has_lost_keys, struct store_acl_rules *rules)
{
	bool is_other_kind = strcmp(store_backend(from), "zookeeper") != 0;

	if (!store_has_login(from) || store_copies_acls(to) ||
	    store_says(from, "acls", "open")) {
		return;
	}
	if (is_other_kind && store_must_guess_acls(to)) {
		rules->no_public_returns = STORE_FORMER_ACL_UNKNOWN;
	}
	if (has_lost_keys && rules->no_public_returns != NULL) {
		rules->no_public_heirs = rules->no_public_returns;
	}
	rules->closes_heirs = is_other_kind && !store_inherits_acls(to);
	if (store_has_login(to)) {
		rules->no_open_prefix =
		    "everybody could read the keys below it; create it with "
		    "its former ACL, including cdrwa for kvmirror, or accept "
		    "open znodes with acls=open";
	}
}
