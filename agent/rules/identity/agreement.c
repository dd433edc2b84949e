/* agreement.c: decides whether the servers of a URI are one store. */
#include "agent/rules/identity/agreement.h"

static bool has_answered(const struct agreement_server *s)
{
	return s->first.reply == REPLY_GIVEN && s->second.reply == REPLY_GIVEN;
}

static bool are_unequal(uint64_t a, uint64_t b)
{
	return a != 0 && b != 0 && a != b;
}

static bool answers_differ(const struct agreement_answer *a,
			   const struct agreement_answer *b)
{
	for (size_t t = 0; t < TRAITS; t++) {
		if (are_unequal(a->traits[t], b->traits[t])) {
			return true;
		}
	}
	return are_unequal(a->index, b->index);
}

bool agreement_needs_second(const struct agreement_server *servers, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		for (size_t k = 0; k < i; k++) {
			if (servers[i].first.reply == REPLY_GIVEN &&
			    servers[k].first.reply == REPLY_GIVEN &&
			    answers_differ(&servers[i].first,
					   &servers[k].first)) {
				return true;
			}
		}
	}
	return false;
}

/* ---- groups of servers that are one store ---- */

/* 0 if the server has changed its answer. */
static uint64_t steady_trait(const struct agreement_server *s, size_t t)
{
	return s->first.traits[t] == s->second.traits[t] ? s->first.traits[t]
							 : 0;
}

static bool is_behind(const struct agreement_server *a,
		      const struct agreement_server *b)
{
	return a->second.index != 0 && a->second.index < b->first.index;
}

static bool are_apart(const struct agreement_server *a,
		      const struct agreement_server *b)
{
	for (size_t t = 0; t < TRAITS; t++) {
		if (are_unequal(steady_trait(a, t), steady_trait(b, t))) {
			return true;
		}
	}
	return is_behind(a, b) || is_behind(b, a);
}

bool agreement_finds_several(const struct agreement_server *servers, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		for (size_t k = 0; k < i; k++) {
			if (has_answered(&servers[i]) &&
			    has_answered(&servers[k]) &&
			    are_apart(&servers[i], &servers[k])) {
				return true;
			}
		}
	}
	return false;
}

/* A group has the number of its first server. Those without an answer get n. */
static void find_groups(struct agreement_server *servers, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		struct agreement_server *s = &servers[i];

		s->is_stray = false;
		s->group = has_answered(s) ? i : n;
		for (size_t k = 0; k < i && s->group == i; k++) {
			if (servers[k].group == k &&
			    !are_apart(s, &servers[k])) {
				s->group = k;
			}
		}
	}
}

struct group {
	size_t number;
	size_t size;
	enum agreement_fit fit;
	bool were_strays; /* all of them */
};

static struct group group_of(const struct agreement_server *servers, size_t n,
			     size_t number)
{
	struct group g = {.number = number, .were_strays = true};

	for (size_t i = 0; i < n; i++) {
		if (servers[i].group == number) {
			g.size++;
			g.fit = KV_MAX(g.fit, servers[i].second.fit);
			g.were_strays = g.were_strays && servers[i].was_stray;
		}
	}
	return g;
}

/* ---- the route's store ---- */

/* A copy of the store that was left behind may match the ledger better than the
 * store itself, whose keys have changed since. So among the groups that are
 * possible, one with most of the servers comes before one that is proven. */
static unsigned rank_of(struct group g, size_t n)
{
	bool is_majority = 2 * g.size > n;

	/* A known stray with a copy of the data stays one. */
	if (g.were_strays && !is_majority) {
		return 0;
	}
	if (g.fit < FIT_POSSIBLE) {
		return 2 * g.fit + is_majority;
	}
	return is_majority ? 2 * FIT_PROVEN + 1 : 2 * g.fit;
}

/* A replacement is accepted from half of the servers, but not from strays alone
 * while others are down. */
static bool is_only_strays(struct group g, size_t n)
{
	if (g.size == n) {
		return false;
	}
	return g.were_strays || (g.fit == FIT_OTHER && 2 * g.size < n);
}

/* Most servers lack the known keys, which a client may have deleted. That is
 * too little to overrule them. Returns their group, or one of size 0. */
static struct group unproven_majority(const struct agreement_server *servers,
				      size_t n, struct agreement_basis basis)
{
	for (size_t i = 0; i < n; i++) {
		struct group g = group_of(servers, n, i);

		if (2 * g.size > n && g.fit == FIT_UNPROVEN &&
		    g.fit >= basis.least && !g.were_strays) {
			return g;
		}
	}
	return (struct group){0};
}

/* A known stray may have been repaired, and another server have left, while
 * nobody looked. */
static bool has_better_stray(const struct agreement_server *servers, size_t n,
			     struct group best)
{
	if (2 * best.size > n || best.fit == FIT_PROVEN) {
		return false;
	}
	for (size_t i = 0; i < n; i++) {
		struct group g = group_of(servers, n, i);

		if (g.were_strays && g.fit == FIT_PROVEN) {
			return true;
		}
	}
	return false;
}

static void name_all_but(struct agreement_server *servers, size_t n,
			 size_t group)
{
	for (size_t i = 0; i < n; i++) {
		servers[i].is_stray =
		    has_answered(&servers[i]) && servers[i].group != group;
	}
}

static void remember_strays(struct agreement_server *servers, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (has_answered(&servers[i])) {
			servers[i].was_stray = servers[i].is_stray;
		}
	}
}

enum agreement agreement_judge(struct agreement_server *servers, size_t n,
			       struct agreement_basis basis)
{
	struct group best = {0}, majority;
	size_t groups = 0;
	bool is_tied = false;
	bool is_decided;

	find_groups(servers, n);
	for (size_t i = 0; i < n; i++) {
		struct group g = group_of(servers, n, i);

		if (g.size == 0) {
			continue;
		}
		if (groups++ == 0 || rank_of(g, n) > rank_of(best, n)) {
			best = g;
			is_tied = false;
		} else if (rank_of(g, n) == rank_of(best, n)) {
			is_tied = true;
		}
	}
	if (groups == 0) {
		return AGREEMENT_NO_ANSWER;
	}
	if (groups == 1 && is_only_strays(best, n)) {
		name_all_but(servers, n, n);
		return AGREEMENT_ONLY_STRAYS;
	}
	majority = unproven_majority(servers, n, basis);
	if (majority.size > best.size) {
		name_all_but(servers, n, majority.number);
		return AGREEMENT_UNDECIDED;
	}
	name_all_but(servers, n, best.number);
	if (has_better_stray(servers, n, best)) {
		return AGREEMENT_UNDECIDED;
	}
	is_decided = basis.is_known && best.fit >= basis.least && !is_tied;
	if (groups == 1 || is_decided || 2 * best.size > n) {
		remember_strays(servers, n);
	}
	if (groups == 1) {
		return AGREEMENT_ONE_STORE;
	}
	return is_decided ? AGREEMENT_KEEP : AGREEMENT_UNDECIDED;
}
