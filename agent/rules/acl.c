/* acl.c: decides whether a copy gets the ACL of its original. */
#include "agent/rules/acl.h"

#include "store/internal/acls.h"
#include "store/internal/backup.h"
#include "store/internal/znode_acl.h"

/* The lowest bits of state_acl.hash. Without the second, it is no ACL's. */
#define HASH_HIDDEN 1U
#define HASH_VALID 2U
#define HASH_PUBLIC 4U
#define HASH_OUTDATED 8U
/* A session has at most three logins, and an ACL few owners beside them. */
#define OWNER_SUBSETS 256U

#define REPLACED_LOGIN                                                     \
	"the file's ACL names a login that the znode no longer has; "      \
	"accept that ACL with acls=copy in the target's URI, or keep the " \
	"present one with inherit_acls=yes"

#define WOULD_OPEN_OLD_STORE                                                \
	"its ACL at the primary has other logins, but would also open the " \
	"old store's znode; set that znode's ACL with setAcl"

#define SHARED_AND_OPEN                                                       \
	"this parent is protected at the source, and open at the target, "    \
	"where it has other children too; protect it with setAcl, including " \
	"cdrwa for kvmirror, or accept open copies with acls=open in the "    \
	"target's URI"
#define SHARED_AND_OUTDATED                                                    \
	"the ACL of this parent has changed at the source, but at the target " \
	"it has other children too; set its ACL there with setAcl, including " \
	"cdrwa for kvmirror"

/* ---- records ---- */

static uint64_t hash_of(struct slice attrs)
{
	struct kv_hash whole = kv_hash(znode_acl_bytes(attrs));
	uint64_t hash = 0;

	for (size_t i = 0; i < sizeof hash; i++) {
		hash = hash << 8 | whole.b[i];
	}
	hash = (hash & ~(uint64_t)(HASH_HIDDEN | HASH_PUBLIC)) | HASH_VALID;
	hash |= znode_acl_is_public(attrs) ? HASH_PUBLIC : 0;
	return znode_acl_is_hidden(attrs) ? hash | HASH_HIDDEN : hash;
}

bool acl_is_hidden(struct state_acl record)
{
	return (record.hash & HASH_HIDDEN) != 0;
}

bool acl_is_recorded(struct state_acl record, struct slice attrs)
{
	return record.hash == hash_of(attrs);
}

bool acl_was_public(struct state_acl record)
{
	return (record.hash & HASH_PUBLIC) != 0;
}

bool acl_was_protected(struct state_acl record)
{
	return (record.hash & HASH_VALID) != 0 &&
	       record.hash != hash_of(slice_of(NULL, 0));
}

struct state_acl acl_assume_fit(const struct store_pair *source,
				const struct store_pair *target)
{
	return (struct state_acl){.source = source->acl_stamp,
				  .target = target->acl_stamp};
}

struct state_acl acl_outdated(void)
{
	return (struct state_acl){.hash = HASH_OUTDATED};
}

struct state_acl acl_reverse(struct state_acl record)
{
	return (struct state_acl){.hash = record.hash,
				  .source = record.target,
				  .target = record.source};
}

struct slice acl_of_original(const struct state_row *row, struct slice attrs,
			     struct arena *arena)
{
	if (!state_row_is_ours(row) || (row->acl.hash & HASH_VALID) == 0 ||
	    hash_of(attrs) == row->acl.hash) {
		return attrs;
	}
	for (unsigned which = 1; which < OWNER_SUBSETS; which++) {
		struct slice rest =
		    znode_acl_without_owners(arena, attrs, which);

		if (rest.n == 0) {
			break;
		}
		if (hash_of(rest) == row->acl.hash) {
			return rest;
		}
	}
	return attrs;
}

static bool has_hash_with_acl(const struct state_row *row,
			      const struct store_pair *pair)
{
	struct kv_hash hash;

	if (pair == NULL || !znode_acl_is_set(pair->attrs)) {
		return false;
	}
	hash = content_hash_with_acl(content_of_pair(pair));
	return kv_hash_eq(&hash, &row->hash);
}

void acl_convert_row(struct state_row *row, const struct store_pair *source,
		     const struct store_pair *target)
{
	const struct store_pair *same = target;

	if (row == NULL || state_acl_is_set(row->acl)) {
		return;
	}
	if (!has_hash_with_acl(row, same)) {
		same = source;
	}
	if (has_hash_with_acl(row, same)) {
		row->hash = content_hash(content_of_pair(same));
		row->acl.hash = hash_of(same->attrs);
	}
}

/* ---- what must be read ---- */

/* A file has no stamps. Its attrs change only with the key. */
static bool source_is_as_recorded(const struct state_row *row,
				  const struct store_pair *source)
{
	return source->acl_stamp != 0 ? source->acl_stamp == row->acl.source
				      : source->index == row->source_index;
}

static bool is_same_copy(const struct state_row *row,
			 const struct store_pair *target)
{
	return target->version.b == row->version_b;
}

static bool target_is_as_recorded(const struct state_row *row,
				  const struct store_pair *target)
{
	return target->acl_stamp != 0 ? target->acl_stamp == row->acl.target
				      : target->version.a == row->version_a;
}

static bool has_hash(const struct state_row *row)
{
	return state_row_is_ours(row) && (row->acl.hash & HASH_VALID) != 0;
}

bool acl_may_have_changed(const struct state_row *row,
			  const struct store_pair *source,
			  const struct store_pair *target)
{
	if (row == NULL || row->kind != STATE_ROW_OWNED || source == NULL ||
	    source->unreadable) {
		return false;
	}
	if (!has_hash(row) || !source_is_as_recorded(row, source)) {
		return true;
	}
	return target != NULL && is_same_copy(row, target) &&
	       target->version.a == row->version_a &&
	       !target_is_as_recorded(row, target);
}

/* Even an unchanged ACL may be refused by now. */
static bool may_be_refused(const struct acl_policy *policy,
			   struct state_acl record)
{
	return policy->no_public_keys != NULL && acl_was_public(record);
}

/* A hidden ACL is read again, because the route may have another login. */
static bool is_as_recorded(const struct acl_policy *policy,
			   const struct acl_facts *f)
{
	if (policy->has_new_store || !has_hash(f->row) ||
	    acl_is_hidden(f->row->acl) || may_be_refused(policy, f->row->acl)) {
		return false;
	}
	return source_is_as_recorded(f->row, f->source) &&
	       target_is_as_recorded(f->row, f->target);
}

/* ---- the decision ---- */

static bool has_changed(const struct store_pair *pair, uint64_t stamp,
			uint64_t hash)
{
	return hash != 0 ? hash_of(pair->attrs) != hash
			 : pair->acl_stamp != stamp;
}

/* An entry that passes for kvmirror's added login may be one that the original
 * has lost. So after a change, only an equal ACL is surely a copy. */
static bool is_copy(const struct acl_policy *policy, struct slice copy,
		    struct slice original, struct state_acl record)
{
	if ((record.hash & HASH_VALID) != 0 &&
	    !acl_is_recorded(record, original)) {
		return znode_acl_eq(copy, original);
	}
	return store_acl_is_copy(policy->target, copy, original);
}

static bool has_same_logins(const struct acl_policy *policy, struct slice copy,
			    struct slice original)
{
	struct arena arena = {};
	bool are_same = store_acl_is_copy(
	    policy->target, znode_acl_without_world(&arena, copy),
	    znode_acl_without_world(&arena, original));

	arena_free(&arena);
	return are_same;
}

/* The old store keeps an ACL that the primary's would open. But then it must
 * not bring a revoked login back, or lock a new one out. */
static bool keeps_other_logins(const struct acl_policy *policy,
			       struct slice copy, struct slice original,
			       bool is_changed)
{
	if (!policy->never_opens || !znode_acl_is_set(original) ||
	    !znode_acl_opens(copy, original)) {
		return false;
	}
	return (is_changed || policy->rejoins) &&
	       !has_same_logins(policy, copy, original);
}

/* Only a primary that was filled without ACLs has the open one there. */
static bool shows_lack(const struct acl_policy *policy, struct slice copy,
		       struct slice original)
{
	return policy->never_opens && !znode_acl_is_set(original) &&
	       znode_acl_opens(copy, original);
}

/* Has a restore brought an older ACL of the same znode back? */
static bool went_back(uint64_t stamp, uint64_t recorded)
{
	return stamp < recorded;
}

/* An ACL travels only from the side that has changed it, and a restore is no
 * change. */
static enum acl_verdict judge_in_pair(const struct acl_policy *policy,
				      const struct acl_facts *f)
{
	struct state_acl record = f->row->acl;
	bool at_source =
	    f->source->acl_stamp != record.source || f->source->acl_stamp == 0;
	bool at_target =
	    f->target->acl_stamp != record.target || f->target->acl_stamp == 0;
	bool source_went_back = went_back(f->source->acl_stamp, record.source);
	bool target_went_back = went_back(f->target->acl_stamp, record.target);

	at_source = at_source && hash_of(f->source->attrs) != record.hash;
	at_target = at_target && hash_of(f->target->attrs) != record.hash;
	if (source_went_back != target_went_back) {
		return target_went_back ? ACL_WRITE : ACL_LEAVE;
	}
	if (at_source && at_target) {
		bool wins = f->has_open_write != f->has_open_reverse_write
				? f->has_open_write
				: policy->prefers_source;

		return wins ? ACL_WRITE : ACL_LEAVE;
	}
	if (at_target) {
		return ACL_LEAVE;
	}
	return at_source ? ACL_WRITE : ACL_KEEP;
}

/* The ledger says nothing about the ACL of the znode that the target has. */
static enum acl_verdict judge_without_record(const struct acl_policy *policy,
					     const struct acl_facts *f,
					     bool is_our_copy)
{
	struct slice original = f->source->attrs, copy = f->target->attrs;

	if (znode_acl_opens(original, copy)) {
		return ACL_WRITE;
	}
	if (znode_acl_opens(copy, original)) {
		return policy->is_pair ? ACL_LEAVE : ACL_KEEP;
	}
	if (is_our_copy && !f->has_open_write) {
		return ACL_KEEP;
	}
	return policy->is_pair && !policy->prefers_source ? ACL_LEAVE
							  : ACL_WRITE;
}

/* Both have the key, with ACLs that differ. */
static enum acl_verdict judge(const struct acl_policy *policy,
			      const struct acl_facts *f, bool is_our_copy)
{
	struct slice original = f->source->attrs, copy = f->target->attrs;

	if (policy->is_exact) {
		return ACL_WRITE;
	}
	if (policy->never_opens && znode_acl_opens(copy, original)) {
		return ACL_KEEP;
	}
	if (!is_our_copy || !state_acl_is_set(f->row->acl)) {
		return judge_without_record(policy, f, is_our_copy);
	}
	if (policy->is_pair) {
		return judge_in_pair(policy, f);
	}
	if (has_changed(f->source, f->row->acl.source, f->row->acl.hash)) {
		return ACL_WRITE;
	}
	if (went_back(f->target->acl_stamp, f->row->acl.target) &&
	    !znode_acl_opens(copy, original)) {
		return ACL_WRITE;
	}
	return znode_acl_opens(original, copy) ? ACL_WRITE : ACL_KEEP;
}

static void refuse(struct acl_decision *d, const char *why)
{
	d->verdict = ACL_REFUSE;
	d->refused = why;
}

/* The ACL of the prefix protects the whole tree, so acl_decide_parent() decides
 * it. But a new one that takes nothing from a stranger must precede the data.
 */
static void decide_prefix(const struct acl_policy *policy,
			  const struct acl_facts *f, bool is_our_copy,
			  struct acl_decision *d)
{
	struct slice original = f->source->attrs, copy = f->target->attrs;

	if ((znode_acl_opened(original, copy) & ZNODE_READ) != 0 &&
	    !policy->closes_prefix) {
		refuse(d, ZNODE_PREFIX_PUBLIC);
	} else if (d->verdict == ACL_WRITE &&
		   (!is_our_copy || !has_hash(f->row) ||
		    znode_acl_opens(copy, original))) {
		d->verdict = ACL_KEEP;
	}
}

static void decide_difference(const struct acl_policy *policy,
			      const struct acl_facts *f, struct acl_decision *d)
{
	struct slice original = f->source->attrs, copy = f->target->attrs;
	bool is_our_copy =
	    state_row_is_ours(f->row) && is_same_copy(f->row, f->target);
	bool has_record = is_our_copy && state_acl_is_set(f->row->acl);

	d->verdict = judge(policy, f, is_our_copy);
	d->shows_lack = !has_record && shows_lack(policy, copy, original);
	if (d->verdict == ACL_LEAVE) {
		d->record = has_record ? f->row->acl : (struct state_acl){0};
	}
	if (policy->is_exact) {
		return;
	}
	if (slice_eq(f->source->key, slice_str(STORE_PREFIX_KEY))) {
		decide_prefix(policy, f, is_our_copy, d);
	} else if (d->verdict == ACL_WRITE && policy->doubts_logins &&
		   !has_record && znode_acl_is_set(copy) &&
		   !znode_acl_has_logins(copy, original)) {
		refuse(d, REPLACED_LOGIN);
	} else if (keeps_other_logins(
		       policy, copy, original,
		       has_record && has_changed(f->source, f->row->acl.source,
						 f->row->acl.hash))) {
		refuse(d, WOULD_OPEN_OLD_STORE);
	}
}

static bool publishes_value(const struct acl_facts *f, enum acl_verdict verdict)
{
	const struct store_pair *ruling =
	    verdict == ACL_WRITE ? f->source : f->target;

	return f->source->value.n > 0 && ruling != NULL &&
	       znode_acl_is_public(ruling->attrs);
}

static bool is_readable(const struct store_pair *pair)
{
	return pair != NULL && !pair->unreadable;
}

struct acl_decision acl_decide(const struct acl_policy *policy,
			       const struct acl_facts *f)
{
	struct state_acl before =
	    state_row_is_ours(f->row) ? f->row->acl : (struct state_acl){};
	struct acl_decision d = {.record = before};
	const char *unfit;

	if (policy->target == NULL) {
		return (struct acl_decision){};
	}
	if (!is_readable(f->source) ||
	    (f->target != NULL && f->target->unreadable)) {
		return d;
	}
	d.target_stamp = f->target == NULL ? 0 : f->target->acl_stamp;
	if (f->target != NULL && is_as_recorded(policy, f)) {
		return d;
	}
	if (f->source->lacks_acl ||
	    (f->target != NULL && f->target->lacks_acl)) {
		d.verdict = ACL_READ;
		return d;
	}
	d.record = (struct state_acl){.hash = hash_of(f->source->attrs),
				      .source = f->source->acl_stamp,
				      .target = d.target_stamp};
	if (f->target == NULL) {
		d.verdict = ACL_WRITE;
	} else if (!is_copy(policy, f->target->attrs, f->source->attrs,
			    before)) {
		decide_difference(policy, f, &d);
	}
	unfit = store_why_acl_is_unfit(policy->target, f->source->attrs);
	if (unfit != NULL &&
	    (d.verdict == ACL_WRITE || acl_is_hidden(d.record))) {
		refuse(&d, unfit);
	} else if (policy->no_public_keys != NULL &&
		   publishes_value(f, d.verdict)) {
		refuse(&d, policy->no_public_keys);
	}
	return d;
}

struct acl_decision acl_decide_by_row(const struct acl_policy *policy,
				      struct content put,
				      const struct state_row *row)
{
	struct store_pair source = {.value = put.value,
				    .attrs = put.attrs,
				    .acl_stamp = put.acl_stamp,
				    .lacks_acl = put.lacks_acl};
	struct acl_decision d = {.record = row->acl,
				 .target_stamp = row->acl.target};
	bool is_unchanged;

	if (policy->target == NULL || !state_row_is_ours(row)) {
		return acl_decide(policy,
				  &(struct acl_facts){.source = &source});
	}
	is_unchanged = put.lacks_acl ? put.acl_stamp == row->acl.source
				     : hash_of(put.attrs) == row->acl.hash;
	d.verdict =
	    has_hash(row) && is_unchanged && !may_be_refused(policy, row->acl)
		? ACL_KEEP
		: ACL_READ;
	d.record.source = put.acl_stamp;
	return d;
}

/* ---- parents ---- */

/* An administrator may well let everybody list the children. */
static bool gives_more_than_listing(const struct store_parent *original,
				    const struct store_parent *copy)
{
	return (znode_acl_opened(original->attrs, copy->attrs) & ~ZNODE_READ) !=
	       0;
}

/* A prefix that somebody has created on a new server may have a lower stamp
 * too, but no children yet. */
static bool parent_went_back(const struct store_parent *parent,
			     uint64_t recorded)
{
	return parent->has_had_children &&
	       went_back(parent->acl_stamp, recorded);
}

static enum acl_verdict judge_parent(const struct acl_policy *policy,
				     const struct store_parent *original,
				     const struct store_parent *copy,
				     struct state_acl record)
{
	bool has_record = record.hash != 0;
	bool is_changed = has_record && hash_of(original->attrs) != record.hash;
	bool is_open = gives_more_than_listing(original, copy);

	if (policy->is_pair && parent_went_back(original, record.source)) {
		return ACL_KEEP;
	}
	if (znode_acl_opens(copy->attrs, original->attrs)) {
		return is_changed && !policy->never_opens ? ACL_WRITE
							  : ACL_KEEP;
	}
	if (znode_acl_is_hidden(original->attrs)) {
		return is_open ? ACL_WRITE : ACL_KEEP;
	}
	if (parent_went_back(copy, record.target)) {
		return ACL_WRITE;
	}
	if (policy->is_pair && has_record) {
		bool loses =
		    copy->acl_stamp != record.target && !policy->prefers_source;

		return is_changed && !loses ? ACL_WRITE : ACL_KEEP;
	}
	if (is_changed || is_open || policy->rejoins) {
		return ACL_WRITE;
	}
	return copy->has_own_acl && !has_record && !policy->doubts_logins
		   ? ACL_WRITE
		   : ACL_KEEP;
}

struct acl_decision acl_decide_parent(const struct acl_policy *policy,
				      const struct store_parent *original,
				      const struct store_parent *copy,
				      const struct state_acl *record)
{
	struct state_acl before =
	    record != NULL ? *record : (struct state_acl){0};
	struct acl_decision d = {.record = {.hash = hash_of(original->attrs),
					    .source = original->acl_stamp,
					    .target = copy->acl_stamp},
				 .target_stamp = copy->acl_stamp};

	if (acl_is_hidden(d.record) || acl_is_hidden(before)) {
		before = (struct state_acl){0};
	}
	if (is_copy(policy, copy->attrs, original->attrs, before)) {
		return d;
	}
	d.verdict = judge_parent(policy, original, copy, before);
	d.shows_lack = before.hash == 0 &&
		       shows_lack(policy, copy->attrs, original->attrs);
	if (keeps_other_logins(policy, copy->attrs, original->attrs,
			       before.hash != 0 &&
				   before.hash != d.record.hash)) {
		d.record = before;
		refuse(&d, WOULD_OPEN_OLD_STORE);
	}
	return d;
}

/* While an outdated ACL is listed, its record has no source stamp. It is listed
 * until somebody sets the copy's ACL. */
struct acl_decision acl_decide_shared(const struct store_parent *original,
				      const struct store_parent *copy,
				      const struct state_acl *record)
{
	struct acl_decision d = {.record = {.hash = hash_of(original->attrs),
					    .source = original->acl_stamp,
					    .target = copy->acl_stamp}};
	bool has_record = record != NULL && record->hash != 0;
	bool was_set = has_record && record->source == 0 &&
		       record->target != copy->acl_stamp;

	if (gives_more_than_listing(original, copy)) {
		d.record = (struct state_acl){0};
		refuse(&d, SHARED_AND_OPEN);
	} else if (has_record && record->hash != d.record.hash && !was_set) {
		d.record.hash = record->hash;
		d.record.source = 0;
		refuse(&d, SHARED_AND_OUTDATED);
	}
	return d;
}

struct acl_policy acl_policy_between(const struct store *source,
				     const struct store *target, bool is_once)
{
	if (target == NULL || !store_copies_acls(target)) {
		return (struct acl_policy){0};
	}
	return (struct acl_policy){
	    .target = target,
	    .is_exact = store_keeps_backups(target),
	    .doubts_logins = is_once &&
			     strcmp(store_backend(source), "zookeeper") != 0 &&
			     !store_says(target, "acls", "copy")};
}
