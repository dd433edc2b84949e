/* reader.h: what the parsers share.
 *
 *   text.c          refuses what is not UTF-8 text
 *   yaml.c, json.c  text to nodes
 *   node.c          builds nodes: limits, duplicate names and merge keys
 *   expand.c        nodes to pairs
 *   properties.c    text to pairs
 *   env.c           likewise
 *   export.c        JSON to pairs, with the nodes of one entry at a time
 *   etcd_v2.c       likewise, for the tree of etcd's v2 API
 *   guess.c         chooses the format
 *
 * The reader keeps the first error. After it, nothing is added to buffers or to
 * the document, and every loop ends. Errors never quote a value. */
#ifndef KV_DOCUMENT_READER_H
#define KV_DOCUMENT_READER_H

#include "store/document/document.h"

/* The manual states these limits. */
#define DOC_DEPTH_MAX 100
#define DOC_ALIASES_MIB 64
#define DOC_EXPANDED_MIB 256
#define DOC_ITEM_BYTES 64 /* what a node or pair counts, besides its text */

struct doc_buffer {
	uint8_t *p;
	size_t n, cap;
};

struct doc_reader {
	struct slice rest; /* UTF-8 that is not read yet */
	uint32_t line;	   /* the position, for errors and new nodes */
	struct doc_buffer key, value; /* scratch space */
	struct arena nodes;
	size_t node_bytes, pair_bytes; /* counted against DOC_EXPANDED_MIB */
	enum document_lists lists;
	enum document_names names;
	struct document *out;
	struct kv_err err;
};

enum doc_kind { DOC_NULL, DOC_BOOL, DOC_NUMBER, DOC_STRING, DOC_LIST, DOC_MAP };

struct doc_node {
	struct slice name;	/* in a map */
	struct slice text;	/* of a scalar, as written */
	struct doc_node *first; /* child; aliases share their children */
	struct doc_node *next;
	uint32_t size; /* with all children, but without its own name */
	uint32_t line;
	enum doc_kind kind;
	uint8_t height;	 /* levels of lists and maps; 0 until it is closed */
	bool merged;	 /* a merge key has added it to its map */
	bool overridden; /* an earlier member has the same name */
};

static inline bool doc_ok(const struct doc_reader *r)
{
	return r->err.status == KV_OK;
}

static inline struct slice doc_bytes(const struct doc_buffer *b)
{
	return slice_of(b->p, b->n);
}

static inline bool doc_is(struct slice s, const char *text)
{
	return slice_eq(s, slice_str(text));
}

/* `words` ends with NULL. */
static inline bool doc_is_one_of(struct slice s, const char *const *words)
{
	while (*words != NULL && !doc_is(s, *words)) {
		words++;
	}
	return *words != NULL;
}

/* Is s.p[at] there, and in `set`? */
static inline bool doc_at(struct slice s, size_t at, const char *set)
{
	return at < s.n && s.p[at] != '\0' && strchr(set, s.p[at]) != NULL;
}

/* Removes the first n bytes, and returns them. s->p must not be NULL. */
static inline struct slice doc_take(struct slice *s, size_t n)
{
	struct slice taken = slice_of(s->p, n);

	PRE(n <= s->n);
	s->p += n;
	s->n -= n;
	return taken;
}

/* Removes the leading bytes that are in `set`, and counts them. */
static inline size_t doc_skip(struct slice *s, const char *set)
{
	size_t n = 0;

	for (; doc_at(*s, 0, set); n++) {
		doc_take(s, 1);
	}
	return n;
}

/* ---- reader.c ---- */

/* Notes an error in r->line. */
void doc_refuse(struct doc_reader *r, const char *fmt, ...) KV_PRINTF(2, 3);
void doc_refuse_empty(struct doc_reader *r);
void doc_refuse_duplicate(struct doc_reader *r, struct slice name,
			  uint32_t line_a, uint32_t line_b);
void doc_no_memory(struct doc_reader *r);
/* Refuses a total above DOC_EXPANDED_MIB. Returns doc_ok(). */
bool doc_fits(struct doc_reader *r, size_t total);
void doc_append(struct doc_reader *r, struct doc_buffer *b, struct slice s);
/* Extends the path in r->key by a name. */
void doc_append_name(struct doc_reader *r, struct slice name);
/* A copy in the arena. It is empty if memory is out. */
struct slice doc_keep(struct doc_reader *r, struct arena *a, struct slice s);
/* Adds a pair whose bytes are in the document's arena. */
void doc_add(struct doc_reader *r, const struct document_pair *pair);
/* Adds a copy of r->key and `value`, within the limit. */
void doc_add_setting(struct doc_reader *r, struct slice value);
/* Frees the reader, and returns its error. */
int doc_finish(struct doc_reader *r, struct kv_err *err);

/* ---- text.c ---- */

/* Sets r->rest to the text without a BOM, and checks it. Returns doc_ok(). */
bool doc_open(struct doc_reader *r, struct slice text);
/* Removes the first line, and returns it without its LF, CRLF or CR. */
struct slice doc_take_line(struct slice *text);
/* The number of the line that contains this offset. */
uint32_t doc_line_at(struct slice text, size_t offset);
/* Moves \uXXXX, or two that form a surrogate pair, from `s` to `to`. */
void doc_unescape_unicode(struct doc_reader *r, struct slice *s,
			  struct doc_buffer *to);

/* ---- node.c ---- */

/* These return NULL after an error. `text` is not copied. */
struct doc_node *doc_scalar(struct doc_reader *r, enum doc_kind kind,
			    struct slice text);
/* Begins a list or map that is inside `depth` others. */
struct doc_node *doc_begin(struct doc_reader *r, enum doc_kind kind,
			   unsigned depth);
struct doc_node *doc_copy(struct doc_reader *r, const struct doc_node *n);
/* Ends a list or map. Merged members must come after the map's own. */
struct doc_node *doc_close(struct doc_reader *r, struct doc_node *n);
void doc_check_depth(struct doc_reader *r, unsigned levels);
void doc_forget_nodes(struct doc_reader *r);

/* ---- json.c ---- */

/* Skips white space, and returns the next byte; 0 at the end or after an error.
 */
uint8_t doc_json_peek(struct doc_reader *r);
/* Moves to child number i of a list or map; for 0, past the opening bracket.
 * False: the closing bracket was read, or there is an error. */
bool doc_json_next(struct doc_reader *r, enum doc_kind kind, size_t i);
/* Reads a member's name and the colon. */
struct slice doc_json_name(struct doc_reader *r);
/* NULL after an error. */
struct doc_node *doc_json_value(struct doc_reader *r, unsigned depth);
/* Reads a value of any size. It forgets all nodes. */
void doc_json_skip(struct doc_reader *r, unsigned depth);
/* Refuses any further text. */
void doc_json_end(struct doc_reader *r);
/* What a word without quotes is in JSON. DOC_STRING: it needs quotes. */
enum doc_kind doc_json_kind(struct slice word);
/* Removes the leading bytes that need no escape in a string, and returns them.
 */
struct slice doc_json_take_literal(struct slice *s);

/* ---- the other files ---- */

/* Does it begin with a BOM of UTF-16? libyaml reads such a text by itself. */
bool doc_is_utf16(struct slice text);
/* NULL after an error. */
struct doc_node *doc_read_yaml(struct doc_reader *r);
/* Does nothing after an error. */
void doc_expand(struct doc_reader *r, const struct doc_node *root);
void doc_read_properties(struct doc_reader *r);
void doc_read_env(struct doc_reader *r);
void doc_read_export(struct doc_reader *r, enum document_format format);
/* The fields that an entry may have. The list ends with NULL. */
const char *const *doc_export_fields(enum document_format format);
/* The member that `consul kv import` takes for this field: the last one that
 * has the name in any case, and is not null. NULL: there is none. */
const struct doc_node *doc_consul_field(const struct doc_node *entry,
					const char *name);
void doc_read_etcd_v2(struct doc_reader *r);
/* The fields that a node of that dump may have. */
extern const char *const doc_etcd_v2_fields[];

#endif /* KV_DOCUMENT_READER_H */
