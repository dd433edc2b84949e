/* shape.h: the options trim, strip, expand, lists and hidden, which say how the
 * files of a source become keys. Pure. */
#ifndef KV_DIR_SHAPE_H
#define KV_DIR_SHAPE_H

#include "store/dir/names.h"
#include "store/document/document.h"

#define SHAPE_EXTENSIONS_MAX 64
#define SHAPE_EXTENSION_BYTES 32

/* An extension that is not part of a key's name. The empty one stands for the
 * files .env and .env.*, which are expanded below their whole names. */
struct extension {
	char text[SHAPE_EXTENSION_BYTES + 2]; /* with its dot */
	bool expands;
	enum document_format format; /* if it expands */
};

/* All zeros: each file is one key, under its own name, byte for byte. */
struct shape {
	bool trims;
	bool skips_hidden;
	enum document_lists lists;
	struct extension extensions[SHAPE_EXTENSIONS_MAX];
	size_t n_extensions;
};

/* Takes the values of the two options; either may be NULL. KV_BAD_ARGUMENT. */
int shape_set_extensions(struct shape *s, const char *strip, const char *expand,
			 struct kv_err *err) KV_MUSTCHECK;
bool shape_is_plain(const struct shape *s);

/* The extension that a file with this name or path loses, or NULL. */
const struct extension *shape_extension_of(const struct shape *s,
					   struct slice name);
/* Would a file with this stem, or path to it, count as having the extension? */
bool shape_can_have(const struct shape *s, struct slice stem,
		    const struct extension *x);
/* The name or path without that extension. */
struct slice shape_stem(const struct shape *s, struct slice name);
/* Writes the name of the file that has `stem` and the extension, which may be
 * NULL. False: there can be no such file. */
bool shape_file_name(struct slice stem, const struct extension *x,
		     char name[NAME_MAX + 1]);

/* The value of a file that is not expanded. It points into `content`. */
struct slice shape_value(const struct shape *s, struct slice content);

#endif /* KV_DIR_SHAPE_H */
