/* row.c: changes one ledger row in memory, and converts it to and from its
 * stored form. */
#include "state/ledger/stored_row.h"
#include "state/state_int.h"

#define SPECIAL_VERSION ((uint64_t)INT64_MAX)

/* The stored form cannot tell a claim from a STALE row that has lost both its
 * index and its version, so they are one kind in memory, too. */
static void update_claim(struct state_row *row)
{
	bool has_numbers = row->source_index != 0 || row->version_a != 0 ||
			   row->version_b != 0;

	if (row->kind == STATE_ROW_STALE || row->kind == STATE_ROW_CLAIM) {
		row->kind = has_numbers ? STATE_ROW_STALE : STATE_ROW_CLAIM;
	}
}

void state_row_set_base_kind(struct state_row *row, enum state_row_kind kind)
{
	if (kind != state_row_base_kind(row)) {
		row->kind = kind;
		update_claim(row);
	}
}

void state_row_set_index(struct state_row *row, uint64_t source_index)
{
	row->source_index = source_index;
	update_claim(row);
}

void state_row_set_version(struct state_row *row, uint64_t a, uint64_t b)
{
	row->kind = state_row_base_kind(row);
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

struct stored_row state_row_encode(const struct state_row *row)
{
	struct stored_row stored = {.key = row->key,
				    .kind = state_row_base_kind(row),
				    .source_index = row->source_index,
				    .version_a = row->version_a,
				    .version_b = row->version_b,
				    .hash = row->hash,
				    .leased = row->leased};

	if (row->kind == STATE_ROW_OVERRIDDEN) {
		stored.version_b = SPECIAL_VERSION;
	} else if (row->kind == STATE_ROW_REVIVED) {
		stored.version_a = row->revived_index;
		stored.version_b = SPECIAL_VERSION;
	}
	return stored;
}

struct state_row state_row_decode(const struct stored_row *stored)
{
	bool is_special = stored->version_b == SPECIAL_VERSION;
	struct state_row row = {.key = stored->key,
				.kind = stored->kind,
				.source_index = stored->source_index,
				.hash = stored->hash,
				.leased = stored->leased};

	if (is_special && stored->kind == STATE_ROW_YIELDED &&
	    stored->version_a == 0) {
		row.kind = STATE_ROW_OVERRIDDEN;
	} else if (is_special && stored->kind == STATE_ROW_STALE) {
		row.kind = STATE_ROW_REVIVED;
		row.revived_index = stored->version_a;
	} else {
		row.version_a = stored->version_a;
		row.version_b = stored->version_b;
		update_claim(&row);
	}
	return row;
}
