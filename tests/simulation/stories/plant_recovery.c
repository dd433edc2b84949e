/* plant_recovery.c: a planted bug that test_saving.c must find. A route
 * that settles the open deletes of its last run does not save their values. */
#include "agent/write/apply/apply.h"

void __real_apply_start(struct apply *a, struct batch *b);
void __wrap_apply_start(struct apply *a, struct batch *b);

void __wrap_apply_start(struct apply *a, struct batch *b)
{
	if (a->role == ROLE_SETTLES) {
		for (size_t i = 0; i < b->n; i++) {
			b->items[i].may_be_lost = false;
			b->items[i].is_watched = true;
			b->items[i].why = DELETE_REPORTED;
		}
	}
	__real_apply_start(a, b);
}
