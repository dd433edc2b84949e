/* row.c: changes one ledger row in memory. */
#include "state/state_int.h"

/* A claim has neither an index nor a version. */
static void update_claim(struct state_row *row)
{
	bool has_numbers = row->source_index != 0 || row->version_a != 0 ||
			   row->version_b != 0;

	if (row->kind == STATE_ROW_CLAIM && has_numbers) {
		row->kind = STATE_ROW_STALE;
	}
}

void state_row_set_base_kind(struct state_row *row, enum state_row_kind kind)
{
	if (kind != state_row_base_kind(row)) {
		row->kind = kind;
	}
}

void state_row_set_index(struct state_row *row, uint64_t source_index)
{
	row->source_index = source_index;
	update_claim(row);
}

void state_row_set_version(struct state_row *row, uint64_t a, uint64_t b)
{
	if (row->kind != STATE_ROW_CLAIM) {
		row->kind = state_row_base_kind(row);
	}
	row->version_a = a;
	row->version_b = b;
	row->revived_index = 0;
	update_claim(row);
}

void state_row_forget_version(struct state_row *row)
{
	state_row_set_version(row, 0, 0);
}

struct kv_hash state_claim_hash(struct kv_hash value, uint64_t version_a,
				uint64_t version_b)
{
	uint8_t bytes[sizeof value.b + 2 * sizeof(uint64_t)];
	struct pack b = {.p = bytes};

	pack_bytes(&b, value.b, sizeof value.b);
	pack_u64(&b, version_a);
	pack_u64(&b, version_b);
	return kv_hash(slice_of(b.p, b.n));
}
