/* refill_count.c: adds each key to the list that the result shows it in. */
#include "agent/cutover/refill/refill_batch.h"

static void finish(struct refill_entry *e, struct cutover_keys *list,
		   const char *why)
{
	cutover_add_key(list, e->source_key, why);
	e->step = KEY_DONE;
}

void refill_refuse(struct refill *f, struct refill_entry *e, const char *why)
{
	if (f->st.failed.n == 0) {
		(void)kv_fail(&f->writer.refusal, KV_REFUSED, "%s", why);
	}
	finish(e, &f->st.failed, NULL);
}

/* A znode that keeps a child can be deleted in every round, so only the first
 * time counts. */
static void note_emptied_parent(struct refill *f, struct slice key)
{
	if (f->scan.only_emptied) {
		bool *was_deleted = key_table_add(&f->emptied, key);

		if (*was_deleted) {
			return;
		}
		*was_deleted = true;
	}
	(void)key_table_add(&f->emptied, refill_parent_of(key));
	f->scan.needs_round = true;
}

void refill_count(struct refill *f, struct refill_entry *e)
{
	struct refill_status *st = &f->st;

	e->step = KEY_DONE;
	if (refill_deletes(e) && e->may_be_last_child) {
		note_emptied_parent(f, e->key);
	}
	switch (e->verdict) {
	case REFILL_EQUAL:
		st->equal++;
		break;
	case REFILL_WRITE:
		finish(e,
		       e->facts.source == NULL ? &st->created
					       : &st->overwritten,
		       NULL);
		break;
	case REFILL_DELETE_REVIVED:
		finish(e, &st->revived, NULL);
		break;
	case REFILL_DELETE_EXTRA:
		finish(e, &st->deleted, NULL);
		break;
	case REFILL_KEEP:
		finish(e, &st->kept, NULL);
		break;
	case REFILL_UNREADABLE:
		refill_refuse(f, e, "kvmirror may not read it in both stores");
		break;
	case REFILL_LEFT_LEASED:
		finish(e, &st->leased, NULL);
		break;
	case REFILL_LEFT_QUARANTINED:
		finish(e, &st->left_out, "quarantined");
		break;
	case REFILL_LEFT_UNOWNED:
		finish(e, &st->left_out, "not copied by this route");
		break;
	case REFILL_LEFT_CHANGED:
		finish(e, &st->left_out, "changed at the target");
		st->unknown++;
		if (e->facts.source == NULL && e->facts.target != NULL) {
			f->scan.stranded++;
		}
		break;
	case REFILL_LEFT_FOREIGN:
		finish(e, &st->foreign, NULL);
		if (st->foreign.n > f->known_foreign) {
			st->unknown++;
		}
		break;
	case REFILL_IGNORE:
	default:
		break;
	}
}
