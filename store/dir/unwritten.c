/* unwritten.c: asks git about files that the folder lacks. */
#include "store/dir/unwritten.h"

#include "store/dir/names.h"

void unwritten_init(struct unwritten *u, const struct folder *f,
		    struct slice prefix)
{
	u->folder =
	    (struct folder){.path = f->path, .busy = &u->busy, .fd = -1};
	ignored_init(&u->ignored, &u->folder, prefix);
}

void unwritten_free(struct unwritten *u)
{
	ignored_free(&u->ignored);
	busy_free(&u->busy);
}

void unwritten_forget(struct unwritten *u)
{
	u->is_current = false;
}

bool unwritten_is_ignored(struct unwritten *u, struct slice name)
{
	struct kv_err unused = {0};
	char path[PATH_MAX];

	if (u->ignored.f == NULL || !name_of_key(name, path)) {
		return false;
	}
	if (!u->is_current) {
		if (folder_enter(&u->folder, &unused) != KV_OK) {
			return true;
		}
		folder_leave(&u->folder); /* only its real path is needed */
		ignored_begin(&u->ignored, true);
		u->is_current = true;
	}
	return ignored_has_path(&u->ignored, path);
}
