/* duo_plant.c: bugs that are planted on purpose: what makes a pair one is left
 * out, piece by piece, and the checks have to notice.
 */
#include "agent/write/reverse.h"
#include "duo.h"

static enum duo_plant planted;

void duo_plant_set(enum duo_plant plant)
{
	planted = plant;
}

void __real_reverse_hand_over(struct route_env *env, struct batch *b);
void __wrap_reverse_hand_over(struct route_env *env, struct batch *b);

void __wrap_reverse_hand_over(struct route_env *env, struct batch *b)
{
	if (planted == DUO_PLANT_lost_ask) {
		batch_free(b);
	} else {
		__real_reverse_hand_over(env, b);
	}
}

void __real_reverse_note_unreported(const struct apply *a,
				    const struct batch_item *it);
void __wrap_reverse_note_unreported(const struct apply *a,
				    const struct batch_item *it);

void __wrap_reverse_note_unreported(const struct apply *a,
				    const struct batch_item *it)
{
	if (planted != DUO_PLANT_blind_watch) {
		__real_reverse_note_unreported(a, it);
	}
}

bool __real_reverse_row(const struct route_env *env,
			const struct batch_item *it, struct state_row *out);
bool __wrap_reverse_row(const struct route_env *env,
			const struct batch_item *it, struct state_row *out);

bool __wrap_reverse_row(const struct route_env *env,
			const struct batch_item *it, struct state_row *out)
{
	return planted != DUO_PLANT_unknown_echo &&
	       __real_reverse_row(env, it, out);
}

bool __real_admission_enter(struct apply *a);
bool __wrap_admission_enter(struct apply *a);

bool __wrap_admission_enter(struct apply *a)
{
	return planted == DUO_PLANT_no_waiting || __real_admission_enter(a);
}

bool __real_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete);
bool __wrap_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete);

bool __wrap_env_is_overtaken(const struct route_env *env,
			     struct slice source_key, uint64_t index,
			     bool is_delete)
{
	return planted != DUO_PLANT_old_echo &&
	       __real_env_is_overtaken(env, source_key, index, is_delete);
}

struct reconcile_out __real_reconcile(const struct reconcile_in *in);
struct reconcile_out __wrap_reconcile(const struct reconcile_in *in);

struct reconcile_out __wrap_reconcile(const struct reconcile_in *in)
{
	struct reconcile_in copy = *in;

	if (planted == DUO_PLANT_forgotten_reverse) {
		copy.n_reverse_intents = 0;
	}
	if (planted == DUO_PLANT_forgotten_deletes) {
		copy.may_be_revived = false;
	}
	if (planted == DUO_PLANT_forgotten_restore) {
		copy.source_history =
		    KV_MIN(in->source_history, HISTORY_DOUBTED);
		copy.target_history = HISTORY_SAME;
	}
	return __real_reconcile(&copy);
}
