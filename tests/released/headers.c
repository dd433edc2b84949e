/* headers.c: compiles only while the installed headers offer all that they did
 * in each release. make_headers.py writes the lists. */
#define HAS_TYPE(what, type)                                                 \
	_Static_assert(__builtin_types_compatible_p(__typeof__(what), type), \
		       #what)
#define FUNCTION(name, type) HAS_TYPE(name, type)
#define MEMBER(of, name, type) HAS_TYPE(((struct of *)0)->name, type)
#define CONSTANT(name) HAS_TYPE(name, int)

#include "tests/released/1b819911/headers.inc"
#include "tests/released/30940098/headers.inc"
#include "tests/released/397507f1/headers.inc"
#include "tests/released/79a29900/headers.inc"
#include "tests/released/b3b757bc/headers.inc"
#include "tests/released/cb7039bf/headers.inc"
#include "tests/released/d5fd5efc/headers.inc"

/* The lists leave out this part of the struct. 0.8 has the first of these
 * members, and 0.9 the second. */
MEMBER(store, is_loading, bool (*)(const struct store *, unsigned *));
MEMBER(store, source, const struct store_source *);

/* A new hook belongs in a table of store/internal. */
_Static_assert(sizeof(struct store) <=
		   offsetof(struct store, source) + _Alignof(struct store),
	       "struct store has grown");
