/* names.h: turns the segments of a key into file names, and back. Pure.
 *
 *   segment        name
 *   host           host              most segments stay as they are
 *   100%.txt       100%.txt
 *   (empty)        %%                those that cannot be a name, or that a
 *   ..             %..%              listing would leave out, are put between
 *   .git           %.git%            two `%`
 *   a<NUL>b        %a%00b%           there, NUL and `%` are written %00 and %25
 *   %.git%         %%25.git%25%      a segment that reads as an escaped one
 *
 * A name is an escaped one only if it is exactly what some segment is turned
 * into. So `%path%` is an ordinary name, and no two names mean one segment.
 *
 * While a key is a folder too, its value is beside that folder, in NAME%value.
 */
#ifndef KV_DIR_NAMES_H
#define KV_DIR_NAMES_H

#include <limits.h>

#include "store/base/slice.h"

#define NAME_BESIDE "%value"
/* What the names of our temporary files begin with. */
#define NAME_TEMPORARY ".kvmirror-tmp-"

/* The most segments of a key. A listing keeps a folder open for each. */
#define NAME_DEPTH_MAX 256

enum name_kind {
	NAME_IS_SEGMENT,
	NAME_IS_BESIDE,	  /* the name of a segment, and NAME_BESIDE */
	NAME_IS_LEFT_OUT, /* .git, temporary files */
	NAME_IS_INVALID	  /* NAME_BESIDE after something else */
};

/* Writes the name of a segment. False: it would be too long. */
bool name_of_segment(struct slice segment, char name[NAME_MAX + 1]);

/* Says what a name in a folder means. Unless it is left out, it writes the *n
 * bytes of the segment. An invalid name is reported as the key that it spells.
 */
enum name_kind name_to_segment(const char *name, uint8_t segment[NAME_MAX],
			       size_t *n);

/* Is the segment, taken as a name, NAME_IS_INVALID? Then it writes that name.
 */
bool name_is_invalid(struct slice segment, char name[NAME_MAX + 1]);

/* Why a key of so many segments and bytes has no file; NULL: it may have one.
 */
const char *name_exceeds_limits(unsigned depth, size_t key_n);

/* Writes the path of a stored key, relative to the folder. False: it, or a
 * name in it, would be too long, or it has too many segments. */
bool name_of_key(struct slice key, char path[PATH_MAX]);

/* The reverse, for a path or the file beside it. Returns the key's length, or 0
 * if the path has no key. */
size_t name_to_key(const char *path, uint8_t key[PATH_MAX]);

/* The segment that follows the '/' at key.p[slash]. */
struct slice name_segment_after(struct slice key, size_t slash);

#endif /* KV_DIR_NAMES_H */
