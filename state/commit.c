/* commit.c: saves everything that a finished batch changes, in one transaction.
 *
 *   rows -> intents closed, or kept -> conflicts -> reasons of deletes
 *        -> quarantine -> foreign keys -> deletes that wait
 *        -> tombstones purged -> newest rows -> counts
 *        -> the reverse route's rows, and keys that it has to read again
 *        -> owners of keys that several routes write -> checkpoint
 */
#include "state/state_int.h"

static int put_reverse(struct state *st, const struct state_commit *c,
		       struct kv_err *err)
{
	struct row_tally t = {0};
	int status;

	if (c->n_reverse_rows == 0) {
		return KV_OK;
	}
	status = ledger_put(st, c->reverse, c->reverse_rows, c->n_reverse_rows,
			    &t, err);
	if (status == KV_OK) {
		status = newest_note(st, c->reverse, c->reverse_rows,
				     c->n_reverse_rows, err);
	}
	return status == KV_OK ? tally_add(st, c->reverse, &t, err) : status;
}

/* Each step adds to `t` by how much it changes the route's counts. tally_add()
 * saves the sums, and therefore comes after these steps. */
static int commit(struct state *st, const struct state_commit *c,
		  struct kv_err *err)
{
	struct row_tally t = {0};
	int status = ledger_put(st, c->route, c->rows, c->n_rows, &t, err);

	if (status == KV_OK) {
		status = intents_close(st, c->route, c->close_intents,
				       c->n_close_intents, err);
	}
	if (status == KV_OK) {
		status = intents_end_undone(st, c, err);
	}
	if (status == KV_OK) {
		status = intents_keep(st, c, err);
	}
	if (status == KV_OK) {
		status = conflicts_add(st, c, &t, err);
	}
	if (status == KV_OK) {
		status = deleted_add(st, c, err);
	}
	if (status == KV_OK) {
		status = quarantine_change(st, c, &t, err);
	}
	if (status == KV_OK) {
		status = foreign_change(st, c, &t, err);
	}
	if (status == KV_OK) {
		status = held_change(st, c, &t, err);
	}
	if (status == KV_OK) {
		status =
		    ledger_purge(st, c->route, c->purge_tombstones, &t, err);
	}
	if (status == KV_OK) {
		status = newest_note(st, c->route, c->rows, c->n_rows, err);
	}
	if (status == KV_OK) {
		status = tally_add(st, c->route, &t, err);
	}
	if (status == KV_OK) {
		status = put_reverse(st, c, err);
	}
	if (status == KV_OK) {
		status = intents_add_rereads(st, c, err);
	}
	if (status == KV_OK) {
		status = shared_move_keys(st, c, err);
	}
	if (status == KV_OK && c->checkpoint != NULL) {
		status = checkpoint_save(st, c->route, c->checkpoint, err);
	}
	return status;
}

int state_commit(struct state *st, const struct state_commit *c,
		 struct kv_err *err)
{
	int status;

	PRE(c->rows != NULL || c->n_rows == 0);
	PRE(c->close_intents != NULL || c->n_close_intents == 0);
	status = tx_begin(st, SQL_BEGIN_WRITE, err);
	if (status != KV_OK) {
		return status;
	}
	record_commit(st, c);
	return tx_end(st, commit(st, c, err), err);
}
