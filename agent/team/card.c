/* card.c: what an agent with `ha` tells the others about itself. */
#include "agent/team/card.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>

#include "store/base/hash.h"
#include "store/base/mem.h"

#define VERSION 1
#define HASH_BYTES 5
#define DIGITS_MAX 16
#define FIELDS 7 /* of a line of the list */
#define LINE_MAX_BYTES ((size_t)FIELDS * (DIGITS_MAX + 1))

void card_clear(struct card *c)
{
	kv_free(c->entries);
	*c = (struct card){0};
}

uint64_t card_hash(struct slice bytes)
{
	struct kv_hash hash = kv_hash(bytes);
	uint64_t number = 0;

	for (size_t i = 0; i < HASH_BYTES; i++) {
		number = number << 8 | hash.b[i];
	}
	return KV_MAX(number, 1U);
}

/* ---- entries ---- */

static int compare(uint64_t a, uint64_t b)
{
	return (a > b) - (a < b);
}

int card_entry_cmp(const struct card_entry *a, const struct card_entry *b)
{
	if (a->tree != b->tree) {
		return compare(a->tree, b->tree);
	}
	return compare(a->name, b->name);
}

const struct card_entry *card_find_tree(const struct card *c, uint64_t tree,
					size_t *n)
{
	size_t low = 0, high = c->n;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (c->entries[middle].tree < tree) {
			low = middle + 1;
		} else {
			high = middle;
		}
	}
	*n = 0;
	while (low + *n < c->n && c->entries[low + *n].tree == tree) {
		++*n;
	}
	return *n == 0 ? NULL : &c->entries[low];
}

const struct card_entry *card_find(const struct card *c,
				   const struct card_entry *like)
{
	size_t n;
	const struct card_entry *entries = card_find_tree(c, like->tree, &n);

	for (size_t i = 0; i < n; i++) {
		if (entries[i].name == like->name) {
			return &entries[i];
		}
	}
	return NULL;
}

/* Only their identities can show that two addresses are different stores. */
static bool may_have_same_source(const struct card_entry *a,
				 const struct card_entry *b)
{
	if (a->source != b->source) {
		return false;
	}
	if (a->address == b->address || a->identity == b->identity) {
		return true;
	}
	return a->identity == 0 || b->identity == 0;
}

bool card_are_twins(const struct card_entry *a, const struct card_entry *b)
{
	return a->tree == b->tree && a->name != b->name &&
	       may_have_same_source(a, b);
}

/* ---- hexadecimal numbers ---- */

/* Takes a number from the front of the text. */
static bool take_number(struct slice *text, uint64_t *number)
{
	static const char digits[] = "0123456789abcdef";
	size_t n = 0;

	*number = 0;
	for (; n < text->n && n < DIGITS_MAX; n++) {
		const char *digit =
		    memchr(digits, text->p[n], sizeof digits - 1);

		if (digit == NULL) {
			break;
		}
		*number = *number << 4 | (uint64_t)(digit - digits);
	}
	if (n > 0) {
		*text = slice_of(text->p + n, text->n - n);
	}
	return n > 0;
}

void card_print_id(uint64_t id, char text[CARD_ID_MAX])
{
	(void)snprintf(text, CARD_ID_MAX, "%016" PRIx64, id);
}

uint64_t card_parse_id(struct slice text)
{
	uint64_t id;

	return take_number(&text, &id) && text.n == 0 ? id : 0;
}

/* ---- the list ---- */

static bool is_same_route(const struct card_entry *a,
			  const struct card_entry *b)
{
	if (card_entry_cmp(a, b) != 0 || a->settings != b->settings) {
		return false;
	}
	return a->source == b->source && a->address == b->address &&
	       a->identity == b->identity;
}

bool card_has_same_list(const struct card *a, const struct card *b)
{
	for (size_t i = 0; a->n == b->n && i < a->n; i++) {
		if (!is_same_route(&a->entries[i], &b->entries[i])) {
			return false;
		}
	}
	return a->n == b->n;
}

char *card_print_list(const struct card *c)
{
	size_t cap = (c->n + 1) * LINE_MAX_BYTES;
	char *text = kv_calloc(cap, 1);
	size_t n = (size_t)snprintf(text, cap, "%" PRIx64 "\n", c->edition);

	for (size_t i = 0; i < c->n; i++) {
		const struct card_entry *e = &c->entries[i];

		n += (size_t)snprintf(text + n, cap - n,
				      "%" PRIx64 " %" PRIx64 " %" PRIx64
				      " %" PRIx64 " %" PRIx64 " %" PRIx64
				      " %" PRIx64 "\n",
				      e->tree, e->name, e->source, e->address,
				      e->identity, e->settings, e->since);
	}
	return text;
}

static bool take_entry(struct slice *text, struct card_entry *e)
{
	uint64_t *const fields[FIELDS] = {
	    &e->tree,	  &e->name,	&e->source, &e->address,
	    &e->identity, &e->settings, &e->since};

	for (size_t i = 0; i < FIELDS; i++) {
		if (!take_number(text, fields[i]) ||
		    !slice_take_byte(text, i + 1 < FIELDS ? ' ' : '\n')) {
			return false;
		}
	}
	return true;
}

static bool may_append(const struct card *c, const struct card_entry *e)
{
	return c->n == 0 || card_entry_cmp(&c->entries[c->n - 1], e) < 0;
}

bool card_parse_list(struct card *c, struct slice text, uint64_t index)
{
	size_t cap = 0;

	PRE(c->entries == NULL && c->n == 0);
	if (!take_number(&text, &c->edition) || !slice_take_byte(&text, '\n')) {
		card_clear(c);
		return false;
	}
	while (text.n > 0) {
		struct card_entry e = {.state = CARD_UNCHECKED};

		if (!take_entry(&text, &e) || !may_append(c, &e)) {
			card_clear(c);
			return false;
		}
		if (e.since == 0) {
			e.since = index;
		}
		mem_grow((void **)&c->entries, &cap, c->n + 1, sizeof e);
		c->entries[c->n++] = e;
	}
	return true;
}

/* ---- the front ---- */

bool card_has_same_front(const struct card *a, const struct card *b)
{
	PRE(a->n == b->n);
	for (size_t i = 0; i < a->n; i++) {
		if (a->entries[i].state != b->entries[i].state ||
		    a->entries[i].offered_to != b->entries[i].offered_to) {
			return false;
		}
	}
	return a->priority == b->priority;
}

static json_t *offers_of(const struct card *c)
{
	json_t *offers = json_object();
	char id[CARD_ID_MAX];

	for (size_t i = 0; i < c->n; i++) {
		if (c->entries[i].offered_to == 0) {
			continue;
		}
		card_print_id(c->entries[i].offered_to, id);
		if (json_object_get(offers, id) == NULL) {
			(void)json_object_set_new(offers, id, json_array());
		}
		(void)json_array_append_new(json_object_get(offers, id),
					    json_integer((json_int_t)i));
	}
	return offers;
}

char *card_print_front(const struct card *c)
{
	char *states = kv_calloc(c->n + 1, 1);
	char agent[CARD_ID_MAX];
	json_t *front;
	char *text;
	size_t n;

	card_print_id(c->agent, agent);
	for (size_t i = 0; i < c->n; i++) {
		states[i] = (char)c->entries[i].state;
	}
	front = json_pack("{s:i,s:s,s:s,s:i,s:I,s:s,s:o}", "version", VERSION,
			  "agent", agent, "name", c->name, "priority",
			  (int)c->priority, "edition", (json_int_t)c->edition,
			  "states", states, "offers", offers_of(c));
	POST(front != NULL);
	n = json_dumpb(front, NULL, 0, JSON_COMPACT);
	text = kv_calloc(n + 1, 1);
	(void)json_dumpb(front, text, n, JSON_COMPACT);
	json_decref(front);
	kv_free(states);
	return text;
}

/* A state of a later version counts as one that cannot take the route. */
static enum card_state parse_state(char letter)
{
	static const enum card_state known[] = {
	    CARD_UNCHECKED, CARD_OTHER_STORES, CARD_FAILED, CARD_READY,
	    CARD_LEADS,	    CARD_LEADS_UNFIT,  CARD_CUT};

	for (size_t i = 0; i < KV_COUNT(known); i++) {
		if ((char)known[i] == letter) {
			return known[i];
		}
	}
	return CARD_UNFIT;
}

static void take_offers(struct card *c, json_t *offers)
{
	const char *id;
	json_t *places;

	json_object_foreach(offers, id, places)
	{
		for (size_t k = 0; k < json_array_size(places); k++) {
			const json_t *place = json_array_get(places, k);
			uint64_t i = (uint64_t)json_integer_value(place);

			if (json_is_integer(place) && i < c->n) {
				c->entries[i].offered_to =
				    card_parse_id(slice_str(id));
			}
		}
	}
}

static void take_name(struct card *c, const char *name)
{
	(void)snprintf(c->name, sizeof c->name, "%s", name);
	for (char *p = c->name; *p != '\0'; p++) {
		if (!isascii(*p) || !isgraph(*p)) {
			*p = '_';
		}
	}
}

static enum card_fit take_front(struct card *c, json_t *front)
{
	const char *agent, *name, *states;
	int version, priority;
	json_int_t edition;
	json_t *offers;

	if (json_unpack(front, "{s:i,s:s,s:s,s:i,s:I,s:s,s:o}", "version",
			&version, "agent", &agent, "name", &name, "priority",
			&priority, "edition", &edition, "states", &states,
			"offers", &offers) != 0 ||
	    version != VERSION) {
		return CARD_UNREADABLE;
	}
	if ((uint64_t)edition != c->edition) {
		return CARD_HAS_OTHER_LIST;
	}
	c->agent = card_parse_id(slice_str(agent));
	if (c->agent == 0 || strlen(states) != c->n) {
		return CARD_UNREADABLE;
	}
	take_name(c, name);
	c->priority = priority;
	for (size_t i = 0; i < c->n; i++) {
		c->entries[i].state = parse_state(states[i]);
		c->entries[i].offered_to = 0;
	}
	take_offers(c, offers);
	return CARD_FITS;
}

enum card_fit card_parse_front(struct card *c, struct slice text)
{
	json_t *front = json_loadb((const char *)text.p, text.n, 0, NULL);
	enum card_fit fit =
	    front == NULL ? CARD_UNREADABLE : take_front(c, front);

	json_decref(front);
	return fit;
}
