/* prefix_acl.c: reads the ACL of a prefix in two stores, and warns if it is
 * open or outdated. */
#include "agent/cutover/prefix_acl.h"

#include "agent/context/text/command_text.h"
#include "agent/process/agent_int.h"
#include "agent/upkeep/upkeep.h"

#define PATIENCE_MS 5000

bool prefix_acl_is_left_out(const struct store *st)
{
	return command_option_is(store_uri(st), "acls", "copy") &&
	       store_carries_attrs(st);
}

bool prefix_acl_is_missing(const struct prefix_acl *p)
{
	return p->known.n > 0 && p->known.items->is_gone;
}

bool prefix_acl_is_protected(const struct prefix_acl *p)
{
	const struct store_parent *prefix = p->known.items;

	return p->known.n > 0 && (prefix->attrs.n > 0 || prefix->hides_acl);
}

bool prefix_acl_is_open(const struct prefix_acl *p)
{
	return p->known.n > 0 && !prefix_acl_is_missing(p) &&
	       !prefix_acl_is_protected(p);
}

/* ---- requests ---- */

/* False: nothing was sent. */
static bool ask(struct prefix_check *p, struct store *st,
		enum store_backup_action action,
		void (*cb)(struct store_backup *req))
{
	struct store_parent prefix = {.key = slice_str("/")};

	if (st == NULL || store_keeps_backups(st) || p->scope->canceled) {
		return false;
	}
	store_parents_free(&p->asked);
	(void)!store_parents_add(&p->asked, action == STORE_COMPARE_PARENTS
						? *p->original.known.items
						: prefix);
	p->req = (struct store_backup){.action = action,
				       .parents = &p->asked,
				       .compares_logins = p->compares_logins,
				       .cb = cb,
				       .data = p};
	if (store_backup(st, &p->req) != KV_OK) {
		return false;
	}
	scope_begin(p->scope, &p->asking, upkeep_cancel_request, &p->req.req);
	scope_timer_start(p->scope, &p->patience, PATIENCE_MS,
			  upkeep_cancel_request, &p->req.req);
	return true;
}

/* False: it has failed. */
static bool end_request(struct prefix_check *p)
{
	scope_timer_stop(&p->patience);
	(void)scope_end(&p->asking);
	return p->req.err.status == KV_OK;
}

static void set_known(struct prefix_acl *acl, const struct store_parent *prefix)
{
	struct store_parents before = acl->known; /* `prefix` may use it */

	acl->known = (struct store_parents){0};
	if (prefix != NULL) {
		(void)!store_parents_add(&acl->known, *prefix);
	}
	store_parents_free(&before);
}

static void compared_cb(struct store_backup *req)
{
	struct prefix_check *p = req->data;

	if (end_request(p)) {
		p->fit = p->asked.items->fit;
	}
}

static void compare(struct prefix_check *p)
{
	if (prefix_acl_is_protected(&p->original)) {
		(void)ask(p, p->copy.store, STORE_COMPARE_PARENTS, compared_cb);
	}
}

/* A prefix that was protected, and is open now, may have been wiped since. */
static void original_cb(struct store_backup *req)
{
	struct prefix_check *p = req->data;
	bool is_protected_now = p->asked.items->attrs.n > 0;

	if (p->original.known.n > 0) {
		p->asked.items->former_attrs =
		    p->original.known.items->former_attrs;
	}
	if (end_request(p) &&
	    (is_protected_now || !prefix_acl_is_protected(&p->original))) {
		set_known(&p->original, p->asked.items);
	}
	compare(p);
}

static void copy_cb(struct store_backup *req)
{
	struct prefix_check *p = req->data;

	if (!end_request(p)) {
		return;
	}
	set_known(&p->copy, p->asked.items);
	if (!ask(p, p->original.store, STORE_READ_PARENTS, original_cb)) {
		compare(p);
	}
}

static void open_store(struct agent *a, const char *uri, struct store **st)
{
	struct kv_err ignored = {0};

	if (*st == NULL && uri != NULL) {
		(void)!sources_get(&a->sources, a->p.registry, agent_sched(a),
				   uri, 0, st, &ignored);
	}
}

void prefix_check_begin(struct prefix_check *p, const struct prefix_question *q)
{
	p->agent = q->agent;
	p->scope = q->scope;
	p->compares_logins = q->compares_logins;
	p->fit = STORE_ACL_FITS;
	set_known(&p->copy, NULL);
	set_known(&p->original, q->known);
	open_store(q->agent, q->copy, &p->copy.store);
	open_store(q->agent, q->original, &p->original.store);
	(void)ask(p, p->copy.store, STORE_READ_PARENTS, copy_cb);
}

void prefix_check_close(struct prefix_check *p)
{
	struct prefix_acl *both[] = {&p->copy, &p->original};

	store_parents_free(&p->asked);
	for (size_t i = 0; i < KV_COUNT(both); i++) {
		set_known(both[i], NULL);
		if (both[i]->store != NULL) {
			sources_put(&p->agent->sources, both[i]->store, NULL,
				    NULL);
			both[i]->store = NULL;
		}
	}
}

/* ---- the result ---- */

enum prefix_fault prefix_check_fault(const struct prefix_check *p)
{
	if (p->fit == STORE_ACL_OPEN) {
		return PREFIX_OPEN;
	}
	return p->fit == STORE_ACL_DIFFERS ? PREFIX_OUTDATED : PREFIX_FITS;
}

const struct prefix_acl *prefix_check_outcome(const struct prefix_check *p)
{
	return prefix_acl_is_missing(&p->copy) ? &p->original : &p->copy;
}

char *prefix_check_warning(const struct prefix_check *p,
			   enum prefix_fault fault, const char *label,
			   bool is_dry_run)
{
	bool is_early = is_dry_run && prefix_acl_is_missing(&p->copy);
	const char *remedy =
	    is_early ? "first create it with its ACL" : "set its ACL";
	const struct uri *u;
	const char *prefix;

	if (fault == PREFIX_FITS) {
		return NULL;
	}
	u = store_uri(p->copy.store);
	prefix = u->prefix_n == 0 ? "/" : u->prefix;
	if (fault == PREFIX_OUTDATED) {
		return kv_asprintf(
		    "the ACL of %s itself is outdated at %s, so applications "
		    "may be locked out, and revoked logins let in: give it the "
		    "current logins with setAcl in zkCli.sh, including cdrwa "
		    "for kvmirror",
		    prefix, label);
	}
	if (fault == PREFIX_MAY_BE_OUTDATED) {
		return kv_asprintf(
		    "the ACL of %s itself may be outdated at %s, because "
		    "kvmirror never updates it: if a login was replaced, %s "
		    "as it should be now, or applications are locked out",
		    prefix, label, remedy);
	}
	return kv_asprintf(
	    "the ACL of %s itself is not copied, so everybody can list, create "
	    "and delete its children at %s: %s%s",
	    prefix, label, remedy,
	    fault == PREFIX_MAY_BE_OPEN ? ", unless it has always been open"
					: "");
}
