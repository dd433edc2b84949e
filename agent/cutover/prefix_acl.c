/* prefix_acl.c: reads the ACL of a prefix, and warns if it is open. */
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

static void scan_cb(struct store_scan *scan)
{
	struct prefix_acl *p = kv_container_of(scan, struct prefix_acl, scan);

	p->is_protected = scan->page != NULL && scan->page->dropped != NULL;
	p->is_missing =
	    scan->page != NULL && scan->page->origin.identity[0] == '\0';
	store_page_free(scan->page);
	scope_timer_stop(&p->patience);
	(void)scope_end(&p->reading);
}

void prefix_acl_read(struct prefix_acl *p, struct agent *a, struct scope *scope,
		     const char *uri)
{
	struct kv_err err = {0};

	if (p->store == NULL &&
	    sources_get(&a->sources, a->p.registry, agent_sched(a), uri,
			STORE_PREFIX_VALUE, &p->store, &err) != KV_OK) {
		return;
	}
	p->key = slice_str(STORE_PREFIX_KEY);
	p->scan = (struct store_scan){.keys = &p->key,
				      .n_keys = 1,
				      .acls = STORE_ACLS_ALL,
				      .cb = scan_cb};
	if (store_scan(p->store, &p->scan) == KV_OK) {
		scope_begin(scope, &p->reading, upkeep_cancel_request,
			    &p->scan.req);
		scope_timer_start(scope, &p->patience, PATIENCE_MS,
				  upkeep_cancel_request, &p->scan.req);
	}
}

bool prefix_acl_ends_protected(const struct prefix_acl *p,
			       const struct prefix_acl *original)
{
	return p->is_missing ? original->is_protected : p->is_protected;
}

void prefix_acl_close(struct prefix_acl *p, struct agent *a)
{
	if (p->store != NULL) {
		sources_put(&a->sources, p->store, NULL, NULL);
		p->store = NULL;
	}
}

char *prefix_acl_warning(const struct store *st, const char *label,
			 bool is_early)
{
	const struct uri *u = store_uri(st);

	return kv_asprintf(
	    "the ACL of %s itself is not copied, so everybody can list, create "
	    "and delete its children at %s: %s",
	    u->prefix_n == 0 ? "/" : u->prefix, label,
	    is_early ? "first create it with its ACL" : "set its ACL");
}
