/* list.c: see list.h. */
#include "store/dir/list.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "store/base/log.h"
#include "store/dir/read.h"

/* How often the folder is walked if it is disturbed meanwhile. */
#define TRIES 5

struct list_file {
	uint64_t stamp; /* see stamp_of() */
	struct store_version version;
};

struct found {
	struct found *next;
	struct store_version version;
	size_t n;
	uint8_t key[];
};

struct walk {
	const struct store *st;
	struct folder *f;
	struct dir_notice *notice;
	struct kv_err *err;
	struct list_memory *before, now;
	struct timespec began;
	struct arena keys, value;
	struct found *found;
	bool disturbed; /* a key may have been missed: walk again */
	bool swapped;	/* the keys may be from two versions: likewise */
	struct entry e; /* the one that is being looked at */
	uint8_t key[PATH_MAX + NAME_MAX + 1]; /* its stored key */
};

/* An open folder of the walk. */
struct level {
	int fd;
	char *path;
	bool behind_link;
	size_t key_n; /* the length of its stored key */
	unsigned depth;
};

/* ---- versions ------------------------------------------------------------ */

/* A number that changes when the file does. Nobody can set ctime back. */
static uint64_t stamp_of(const struct stat *sb)
{
	const int64_t parts[] = {(int64_t)sb->st_dev, (int64_t)sb->st_ino,
				 sb->st_size,	      sb->st_mtim.tv_sec,
				 sb->st_mtim.tv_nsec, sb->st_ctim.tv_sec,
				 sb->st_ctim.tv_nsec};
	struct kv_hash hash = kv_hash(slice_of(parts, sizeof parts));
	uint64_t stamp;

	memcpy(&stamp, hash.b, sizeof stamp);
	return stamp;
}

static int by_stamp(const void *a, const void *b)
{
	const struct list_file *x = a, *y = b;

	return (x->stamp > y->stamp) - (x->stamp < y->stamp);
}

/* Could the file still be edited within the same tick of its timestamps? */
static bool is_recent(const struct walk *w, const struct stat *sb)
{
	int64_t age_ms = (w->began.tv_sec - sb->st_ctim.tv_sec) * 1000 +
			 (w->began.tv_nsec - sb->st_ctim.tv_nsec) / 1000000;

	return age_ms < (sb->st_ctim.tv_nsec == 0 ? 2500 : 500);
}

/* The version of the file w->e. If it is all zeros, w->e says why. */
static struct store_version version_of(struct walk *w, int at)
{
	struct list_file file = {.stamp = stamp_of(&w->e.sb)};
	const struct list_file *known =
	    w->before->n == 0 ? NULL
			      : bsearch(&file, w->before->files, w->before->n,
					sizeof file, by_stamp);
	struct slice value;

	if (known != NULL) {
		file = *known;
	} else if (entry_read(w->f, at, &w->e, &w->value, &value)) {
		file.stamp = stamp_of(&w->e.sb);
		file.version = read_version(&w->e.sb, value);
	}
	arena_reset(&w->value);
	/* If memory is out, the file is just read again. */
	if (w->e.kind == ENTRY_FILE && !is_recent(w, &w->e.sb) &&
	    kv_grow((void **)&w->now.files, &w->now.cap, w->now.n + 1,
		    sizeof file)) {
		w->now.files[w->now.n++] = file;
	}
	return file.version;
}

/* ---- one name ------------------------------------------------------------ */

static int report(const struct walk *w, const struct level *in,
		  const char *name, const char *why)
{
	LOG_WARN_ONCE("file is not read", LOG_S("store", w->st->uri->shown),
		      LOG_B("folder", slice_str(in->path)),
		      LOG_B("file", slice_str(name)), LOG_S("reason", why));
	return KV_OK;
}

static void look(struct walk *w, const struct level *in, const char *name)
{
	memcpy(w->e.path, in->path, strlen(in->path) + 1);
	w->e.behind_link = in->behind_link;
	entry_look(w->f, in->fd, name, &w->e);
}

/* Removes a temporary file, or prunes a folder, unless somebody is writing. */
static void tidy(struct walk *w, const struct level *in, const char *name)
{
	if (!w->f->create || in->behind_link || !folder_lock(w->f, 0)) {
		return;
	}
	if (slice_starts(slice_str(name), slice_str(NAME_TEMPORARY))) {
		w->disturbed |= unlinkat(in->fd, name, 0) == 0;
	} else {
		w->disturbed |= folder_prune(in->fd, name, false);
	}
	folder_unlock(w->f);
}

/* Is NAME%value the file of its key? Not if NAME is. */
static bool is_beside(struct walk *w, const struct level *in, const char *name)
{
	char plain[NAME_MAX + 1] = "";

	memcpy(plain, name, strlen(name) - strlen(NAME_BESIDE));
	look(w, in, plain);
	if (w->e.kind == ENTRY_MISSING) {
		tidy(w, in, plain);
	} else if (w->e.kind == ENTRY_FILE &&
		   faccessat(in->fd, name, F_OK, 0) == 0) {
		(void)report(w, in, name,
			     "the file without " NAME_BESIDE " has its key");
	}
	return w->e.kind != ENTRY_FILE && w->e.kind != ENTRY_UNREADABLE;
}

static int add(struct walk *w, struct slice key, struct store_version version)
{
	struct found *found = arena_alloc(&w->keys, sizeof *found + key.n);

	if (found == NULL) {
		return folder_fail(w->f, "list", "", ENOMEM, w->err);
	}
	*found = (struct found){w->found, version, key.n};
	memcpy(found->key, key.p, key.n);
	w->found = found;
	return KV_OK;
}

static int walk_folder(struct walk *w, struct level *in, bool *empty);

/* Lists the entry w->e, which has this name and a stored key of key_n bytes. */
/* NOLINTNEXTLINE(misc-no-recursion): at most NAME_DEPTH_MAX deep */
static int list_entry(struct walk *w, const struct level *in, const char *name,
		      size_t key_n)
{
	struct slice key = store_relative_key(w->st, slice_of(w->key, key_n));
	struct store_version version = {0};
	struct entry *e = &w->e;
	int fd;

	if (e->kind == ENTRY_FOLDER &&
	    (fd = entry_open(w->f, in->fd, e)) >= 0) {
		struct level below = {fd, kv_strdup(e->path), e->behind_link,
				      key_n, in->depth + 1};
		bool empty = true;
		int rv = walk_folder(w, &below, &empty);

		if (rv == KV_OK && empty) {
			tidy(w, in, name);
		}
		return rv;
	}
	if (e->kind == ENTRY_FILE && key.n > 0) {
		if (e->is_link && w->notice != NULL) {
			dir_notice_add(w->notice, e->path,
				       folder_part(e->path, strlen(e->path)));
		}
		version = version_of(w, in->fd);
	}
	if (e->kind == ENTRY_FAILED) {
		return folder_fail(w->f, "read", e->path, e->errnum, w->err);
	}
	if (e->kind == ENTRY_UNREADABLE && key_n <= w->st->uri->prefix_n) {
		return kv_fail(w->err, KV_DENIED, "dir: cannot read %s/%s: %s",
			       w->f->path, e->path, e->why);
	}
	if (e->kind == ENTRY_UNREADABLE) {
		(void)report(w, in, name, e->why);
	}
	w->disturbed |= e->kind == ENTRY_MISSING;
	return e->kind == ENTRY_MISSING || key.n == 0 ? KV_OK
						      : add(w, key, version);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int list_name(struct walk *w, const struct level *in, const char *name)
{
	const struct uri *u = w->st->uri;
	struct slice prefix = slice_of(u->prefix, u->prefix_n), key;
	size_t n = 0;
	enum name_kind kind = name_to_segment(name, w->key + in->key_n + 1, &n);

	w->key[in->key_n] = '/';
	key = slice_of(w->key, in->key_n + 1 + n);
	if (kind == NAME_IS_LEFT_OUT) {
		if (slice_starts(slice_str(name), slice_str(NAME_TEMPORARY))) {
			tidy(w, in, name);
		}
		return KV_OK;
	}
	if (kind == NAME_IS_INVALID) {
		return report(w, in, name, "no key has this name; rename it");
	}
	if (!slice_below(key, prefix) && !slice_eq(key, prefix) &&
	    !slice_below(prefix, key)) {
		return KV_OK;
	}
	if (in->depth >= NAME_DEPTH_MAX ||
	    key.n + sizeof NAME_BESIDE > PATH_MAX) {
		return report(w, in, name, "the path is too long");
	}
	if (kind == NAME_IS_BESIDE && !is_beside(w, in, name)) {
		return KV_OK;
	}
	look(w, in, name);
	if (kind == NAME_IS_BESIDE && w->e.kind == ENTRY_FOLDER) {
		return report(w, in, name, "no key has this name; rename it");
	}
	return list_entry(w, in, name, key.n);
}

/* ---- folders ------------------------------------------------------------- */

/* Which version a mounted ConfigMap shows; "" in any other folder. */
static void read_data_link(int fd, char to[64])
{
	ssize_t n = readlinkat(fd, "..data", to, 63);

	to[KV_MAX(n, 0)] = '\0';
}

/* Takes over in->fd and in->path. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int walk_folder(struct walk *w, struct level *in, bool *empty)
{
	DIR *dir = in->path == NULL ? NULL : fdopendir(in->fd);
	char before[64], after[64];
	int rv = KV_OK;

	if (dir == NULL) {
		(void)close(in->fd);
		kv_free(in->path);
		return folder_fail(w->f, "list", "", ENOMEM, w->err);
	}
	if (w->notice != NULL) {
		dir_notice_add(w->notice, in->path, strlen(in->path));
	}
	read_data_link(in->fd, before);
	while (rv == KV_OK) {
		const struct dirent *d;

		errno = 0;
		d = readdir(dir);
		if (d == NULL) {
			if (errno != 0) {
				rv = folder_fail(w->f, "list", in->path, errno,
						 w->err);
			}
			break;
		}
		if (strcmp(d->d_name, ".") != 0 &&
		    strcmp(d->d_name, "..") != 0) {
			*empty = false;
			rv = list_name(w, in, d->d_name);
		}
	}
	read_data_link(in->fd, after);
	w->swapped |= strcmp(before, after) != 0;
	(void)closedir(dir);
	kv_free(in->path);
	return rv;
}

static int walk_once(struct walk *w)
{
	int rv = folder_enter(w->f, w->err);
	struct level top = {0};
	bool empty;

	if (rv != KV_OK) {
		return rv;
	}
	top.fd = folder_open(w->f, "", 0);
	if (top.fd < 0) {
		return folder_fail(w->f, "list", "", errno, w->err);
	}
	if (w->notice != NULL) {
		dir_notice_begin(w->notice);
	}
	arena_reset(&w->keys);
	w->found = NULL;
	w->disturbed = w->swapped = false;
	(void)clock_gettime(CLOCK_REALTIME, &w->began);
	top.path = kv_strdup("");
	rv = walk_folder(w, &top, &empty);
	w->swapped |= folder_swapped(w->f);
	if (w->now.n > 0) {
		qsort(w->now.files, w->now.n, sizeof *w->now.files, by_stamp);
	}
	kv_free(w->before->files);
	*w->before = w->now;
	w->now = (struct list_memory){0};
	if (w->notice != NULL) {
		dir_notice_end(w->notice);
	}
	return rv;
}

int list_folder(const struct store *st, struct folder *f,
		struct list_memory *memory, struct dir_notice *notice,
		struct relist_listing *out, struct kv_err *err)
{
	struct walk w = {
	    .st = st, .f = f, .notice = notice, .err = err, .before = memory};
	int rv, tries = 0;

	do {
		rv = walk_once(&w);
	} while (rv == KV_OK && (w.disturbed || w.swapped) && ++tries < TRIES);
	if (rv == KV_OK && w.swapped) {
		rv = kv_fail(err, KV_NOT_REACHABLE,
			     "dir: %s is swapped faster than it can be read",
			     f->path);
	}
	for (const struct found *k = w.found; rv == KV_OK && k != NULL;
	     k = k->next) {
		if (!relist_add(out, slice_of(k->key, k->n), k->version)) {
			rv = folder_fail(f, "list", "", ENOMEM, err);
		}
	}
	arena_free(&w.keys);
	arena_free(&w.value);
	return rv;
}
