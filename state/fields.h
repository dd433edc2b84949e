/* fields.h: the texts that describe a route (state_fingerprint) are lists of
 * fields, each "LENGTH:NAME=LENGTH:VALUE" and a newline. The lengths keep a
 * value from being read as another field. */
#ifndef KV_STATE_FIELDS_H
#define KV_STATE_FIELDS_H

#include "store/base/slice.h"

struct field {
	struct slice name;
	struct slice value;
};

static inline bool field_is(const struct field *f, const char *name)
{
	return slice_eq(f->name, slice_str(name));
}

/* Appends a field to a text from kv_malloc, or to NULL. */
void fields_append(char **text, const char *name, const char *value);

/* Takes the next field off the text. False: it does not begin with one. */
bool fields_take(struct slice *text, struct field *f);
/* Likewise, only "LENGTH:" and so many bytes. */
bool fields_take_counted(struct slice *text, struct slice *out);
/* Finds the first field with this name. */
bool fields_find(struct slice text, struct slice name, struct field *f);
/* The value of that field; empty: there is none. */
struct slice fields_value(struct slice text, const char *name);
/* Is there a field with this name and value? */
bool fields_have(struct slice text, const char *name, struct slice value);

#endif /* KV_STATE_FIELDS_H */
