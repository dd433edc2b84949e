/* fingerprint.h: describes a route as text, which the state keeps beside the
 * ledger. At the next start the texts are compared:
 *
 *   stores    both stores with their prefixes, and --escape. If this text
 *             differs, the ledger is dropped, unless only an address has
 *             changed and the store is the same (route_recognize.c)
 *   filters   filters, policies, and options of the stores that leave keys out.
 *             If this text differs, the route reconciles
 *
 * The endpoints of a store are the same if one of them is: members of a cluster
 * come and go. Whether the same cluster answers there is checked by its history
 * (history_check.h). The stores are not contacted.
 */
#ifndef KV_FINGERPRINT_H
#define KV_FINGERPRINT_H

#include "conf/conf.h"
#include "state/summary.h"
#include "store/store.h"

/* Is it a folder or a document, whose only identity is its path? */
bool fingerprint_is_known_by_path(const struct store *st);
/* The absolute path that names the URI's file or folder; free it with kv_free.
 * Links on the way to a folder or a document are not resolved: git-sync swaps
 * one for each commit, and the store stays the same. */
char *fingerprint_path(const struct uri *u, bool is_folder) KV_MUSTCHECK;

/* Makes the two texts of a route; free both with kv_free. */
void route_fingerprint(const struct conf_route *conf,
		       const struct store *source, const struct store *target,
		       char **stores, char **filters);

/* Returns one store of a saved `stores` text as a URI, for the user. `side` is
 * "source" or "target". Free the result with kv_free. NULL: the
 * text does not have that side. */
char *fingerprint_uri(const char *stores, const char *side) KV_MUSTCHECK;

/* Does a `stores` text say `escape: percent`? */
bool fingerprint_escapes(const char *stores);

/* Returns the path of one store of a `stores` text, or "", for kv_free. */
char *fingerprint_saved_path(const char *stores, const char *side) KV_MUSTCHECK;

/* Returns a store's URI as fingerprint_uri does, from the URI in the
 * configuration: without options such as a password. Free the result with
 * kv_free. NULL: it is not a valid URI. */
char *fingerprint_plain_uri(const struct store_registry *registry,
			    const char *uri) KV_MUSTCHECK;

/* What has changed in a store's URI. A greater value overrides a smaller one.
 */
enum fingerprint_change {
	/* At most TLS, some of the servers, or the order of servers or options.
	 */
	FINGERPRINT_SAME,
	/* All servers, the path, or `base_path`. */
	FINGERPRINT_ADDRESS,
	/* `dc`, `namespace` or `partition` was added or removed. That may spell
	 * out the default, or select another store at the same servers. */
	FINGERPRINT_SELECTOR,
	/* The backend, the prefix, or the value of a selector. */
	FINGERPRINT_TREE
};

/* Compares one store of two `stores` texts. `side` is "source" or "target". */
enum fingerprint_change
fingerprint_change_of(struct slice saved, struct slice now, const char *side);

/* Do two `stores` texts, the saved one first, name the same stores? */
bool fingerprint_same(struct slice saved, struct slice now);

/* The same for one of their stores. */
bool fingerprint_same_side(struct slice saved, struct slice now,
			   const char *side);

/* Do the two texts differ at most in addresses and selectors? Only the stores
 * can then show whether they are the same (recognize.h). */
bool fingerprint_same_trees(struct slice saved, struct slice now);

/* Does a ledger fit the stores that its route has now? */
enum ledger_fit {
	LEDGER_FITS,
	/* Only addresses or selectors differ. The stores must show whether they
	 * have moved or are other ones (route_recognize.c). */
	LEDGER_MAY_FIT,
	/* A tree or `escape` differs, so the route cannot use this ledger. */
	LEDGER_DOES_NOT_FIT
};

/* Decides that from two `stores` texts. The stage LOAD acts on the answer, and
 * the check of an edit (cli/edits/ledgers.h) warns of it beforehand. */
enum ledger_fit fingerprint_ledger_fit(const char *saved, const char *now);

/* Does a saved `filters` text have the route's `include` and `exclude`? */
bool fingerprint_has_filters_of(const char *saved,
				const struct conf_route *conf);

/* Adds its `include` and `exclude` to settings that have neither. */
void fingerprint_read_filters(struct slice text, struct conf_route *conf);

/* Does a saved `filters` text say `delete: never`? */
bool fingerprint_never_deletes(const char *saved);

/* Do two ledgers of one target have the same trees, and the same source? */
enum state_stores fingerprint_compare_ledgers(const struct state_summary *a,
					      const struct state_summary *b);

/* Is one store the same, and has only the address or a selector of the other
 * one changed? */
bool fingerprint_one_has_moved(struct slice saved, struct slice now);

/* Do two `filters` texts have the same rules for keys that were changed at the
 * target? */
bool fingerprint_same_policies(struct slice saved, struct slice now);

/* The routes that a `filters` text names as sharing its target. Read the list
 * with fingerprint_next_sharer(), which returns false at its end. */
struct slice fingerprint_sharers(const char *filters);
bool fingerprint_next_sharer(struct slice *list, struct slice *name);
bool fingerprint_names_sharer(const char *filters, struct slice name);

/* A quick test for loops over many cut rows. True: the prefixes alone show that
 * neither of these stores has a key in common with `tree`. */
bool fingerprint_is_apart(const char *stores, const struct store *tree);

#endif /* KV_FINGERPRINT_H */
