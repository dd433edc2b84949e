/* zk_general_open.c: sets the watches of the general way; see zk_general.c.
 *
 *   without an index to resume after: the tree is read from its root down, and
 *     each read sets a watch
 *   to resume: the known keys, and the other znodes that a walk finds, are put
 *     into the table. SetWatches sets all watches, and its events show what has
 *     changed.
 */
#include "store/zookeeper/watch/zk_general.h"

/* ---- arming -------------------------------------------------------------- */

void zk_general_arm(struct zk_watch *zw)
{
	struct zk_todo *root;

	zw->general = kv_calloc(1, sizeof *zw->general);
	if (zw->general == NULL) {
		zk_watch_no_memory(zw);
		return;
	}
	zw->general->zw = zw;
	zw->general->timer.fire = zk_general_large_cb;
	list_init(&zw->general->large);
	if (!zw->single && zw->w->after != 0 && zw->w->known != NULL) {
		zw->resume = zw->general->diff = zk_resume_new(zw);
		if (zw->resume == NULL) {
			zk_watch_no_memory(zw);
		} else {
			zk_watch_step_later(zw);
		}
		return;
	}
	root = zk_general_add_todo(zw, zw->root);
	if (root != NULL) {
		root->needs_watches = true;
		zw->general->first = zw->single ? NULL : root;
		zk_general_pump(zw);
	}
}

void zk_general_arming(struct zk_watch *zw)
{
	if (zw->general->diff == NULL) {
		zk_general_pump(zw);
	} else if (zk_diff_step(zw->general->diff)) {
		zk_general_armed(zw);
	}
}

bool zk_general_expect(struct zk_watch *zw, struct slice path,
		       const struct store_pair *known)
{
	struct zk_table_node *n =
	    zk_table_reach(&zw->general->table, zw->root, path);

	if (n == NULL) {
		return false;
	}
	if (known != NULL) {
		n->is_key = true;
		n->index = known->index;
	}
	zk_table_arm(n, true);
	return true;
}

/* ---- resuming ------------------------------------------------------------ */

void zk_general_resume(struct zk_watch *zw)
{
	zk_resume_step(zw);
	if (zw->phase == ZK_WATCH_RESUMING) {
		zk_general_pump(zw);
	}
}
