/* place_dir.c: a folder, read and written with plain file calls; see place.h.
 * It knows that a key with keys below it is in NAME%value, but no other
 * escapes. It cannot be frozen. */
#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/lib/integration/place_impl.h"

#define BESIDE "%value"

static void path_of(const struct place *p, const char *key, const char *suffix,
		    char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s/keys%s%s", p->dir, key, suffix);
}

static bool is_folder(const char *path)
{
	struct stat st;

	return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static void must(bool ok, const char *path)
{
	if (!ok) {
		place_give_up("%s cannot be read or written", path);
	}
}

static const char *dir_missing(void)
{
	return NULL;
}

static void dir_start(struct place *p, const char *tag, bool killed)
{
	char path[PATH_MAX];

	(void)tag;
	(void)killed;
	path_of(p, "", "", path);
	must(mkdir(path, 0700) == 0, path);
}

static void dir_end(struct place *p)
{
	(void)p;
}

static void dir_uri(const struct place *p, const char *prefix,
		    char buf[PLACE_URI_MAX])
{
	(void)snprintf(buf, PLACE_URI_MAX, "dir:%s/keys%s%s", p->dir,
		       *prefix == '\0' ? "" : "?prefix=", prefix);
}

static void make_parents(char *path)
{
	char beside[PATH_MAX + sizeof BESIDE];

	for (char *at = path; (at = strchr(at + 1, '/')) != NULL; *at = '/') {
		*at = '\0';
		if (!is_folder(path)) {
			(void)snprintf(beside, sizeof beside, "%s%s", path,
				       BESIDE);
			(void)rename(path, beside);
			must(mkdir(path, 0700) == 0, path);
		}
	}
}

static void dir_write(struct place *p, const struct place_op *ops, size_t n)
{
	char path[PATH_MAX], beside[PATH_MAX], fresh[PATH_MAX];

	path_of(p, "", ".new", fresh);
	for (const struct place_op *op = ops; op < ops + n; op++) {
		FILE *f;

		path_of(p, op->key, "", path);
		path_of(p, op->key, BESIDE, beside);
		if (op->value == NULL) {
			(void)unlink(path);
			(void)unlink(beside);
			continue;
		}
		make_parents(path);
		f = fopen(fresh, "we");
		must(f != NULL && fwrite(op->value, 1, op->n, f) == op->n &&
			 fclose(f) == 0 &&
			 rename(fresh, is_folder(path) ? beside : path) == 0,
		     path);
	}
}

static void dir_clear(struct place *p, const char *prefix)
{
	char path[PATH_MAX], away[PATH_MAX];

	path_of(p, prefix, "", path);
	path_of(p, "", ".old", away);
	must(rename(path, away) == 0 && mkdir(path, 0700) == 0, path);
	temp_remove(away);
}

/* NULL: it is not a file. */
static char *read_file(const char *path, size_t *n)
{
	FILE *f = fopen(path, "re");
	char *value = NULL;
	struct stat st;

	if (f == NULL) {
		return NULL;
	}
	if (fstat(fileno(f), &st) == 0 && S_ISREG(st.st_mode)) {
		*n = (size_t)st.st_size;
		value = calloc(1, *n + 1);
		must(value != NULL && fread(value, 1, *n, f) == *n, path);
	}
	(void)fclose(f);
	return value;
}

static char *dir_get(struct place *p, const char *key, size_t *n)
{
	char path[PATH_MAX];
	char *value;

	path_of(p, key, "", path);
	value = read_file(path, n);
	path_of(p, key, BESIDE, path);
	return value != NULL ? value : read_file(path, n);
}

/* Keys are the paths without their first `cut` bytes. */
static void walk(const char *folder, size_t cut, place_each_fn each, void *ctx)
{
	DIR *d = opendir(folder);
	char path[PATH_MAX];

	for (const struct dirent *e; d != NULL && (e = readdir(d)) != NULL;) {
		char *value, *suffix;
		size_t n = 0;

		if (e->d_name[0] == '.') {
			continue;
		}
		(void)snprintf(path, sizeof path, "%s/%s", folder, e->d_name);
		value = read_file(path, &n);
		if (value == NULL) {
			walk(path, cut, each, ctx);
			continue;
		}
		suffix = strstr(path + cut, BESIDE);
		if (suffix != NULL) {
			*suffix = '\0';
		}
		each(ctx, path + cut, value, n);
		free(value);
	}
	if (d != NULL) {
		(void)closedir(d);
	}
}

static void dir_each(struct place *p, const char *prefix, place_each_fn each,
		     void *ctx)
{
	char path[PATH_MAX];

	path_of(p, prefix, "", path);
	walk(path, strlen(path), each, ctx);
}

static void see_one(void *ctx, const char *name, const char *value, size_t n)
{
	(void)name;
	(void)value;
	(void)n;
	*(bool *)ctx = true;
}

static bool dir_any(struct place *p, const char *prefix)
{
	bool any = false;

	dir_each(p, prefix, see_one, &any);
	return any;
}

static void dir_replay(struct place *p, place_each_fn each, void *ctx)
{
	dir_each(p, p->prefix, each, ctx);
}

/* Removes the folder itself. */
static void dir_wipe(struct place *p)
{
	char path[PATH_MAX], away[PATH_MAX + 8];

	path_of(p, "", "", path);
	(void)snprintf(away, sizeof away, "%s.old", path);
	must(rename(path, away) == 0, path);
	temp_remove(away);
}

/* The copies have new modification times. */
static void copy_folder(const char *from, const char *to)
{
	const char *argv[] = {"cp", "-r", from, to, NULL};

	must(process_run(argv, NULL, PLACE_WRITE_MS) == 0, to);
}

static void dir_backup(struct place *p)
{
	char path[PATH_MAX], backup[PATH_MAX + 8];

	path_of(p, "", "", path);
	(void)snprintf(backup, sizeof backup, "%s.backup", path);
	temp_remove(backup);
	copy_folder(path, backup);
}

static void dir_restore(struct place *p)
{
	char path[PATH_MAX], backup[PATH_MAX + 8], copy[PATH_MAX + 8];

	path_of(p, "", "", path);
	(void)snprintf(backup, sizeof backup, "%s.backup", path);
	(void)snprintf(copy, sizeof copy, "%s.new", path);
	copy_folder(backup, copy);
	must(renameat2(AT_FDCWD, copy, AT_FDCWD, path, RENAME_EXCHANGE) == 0,
	     path);
	temp_remove(copy);
}

const struct place_ops place_dir_ops = {
    .name = "dir",
    .missing = dir_missing,
    .start = dir_start,
    .end = dir_end,
    .uri = dir_uri,
    .write = dir_write,
    .clear = dir_clear,
    .get = dir_get,
    .each = dir_each,
    .any = dir_any,
    .replay = dir_replay,
    .wipe = dir_wipe,
    .backup = dir_backup,
    .restore = dir_restore,
};
