/* test_dir_faults.c: the store dir: on a disk that fails, and beside programs
 * that change the folder at the worst moment. The linker sends the store's
 * system calls through this file. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <time.h>

#include "tests/unit/dir/test_dir_world.h"

#define FOREVER 1000000
#define MANY 20 /* so many operations are synced together */

/* What happens to system calls. The store's worker reads it, so change it only
 * while no request is under way. */
static struct plan {
	const char *call;    /* NULL: every call on files counts */
	const char *name;    /* NULL, or the file that the call must name */
	long skip;	     /* so many of them pass, */
	long times;	     /* ... and then so many are hit: */
	int errnum;	     /* they fail, unless this is 0 */
	const char *command; /* if set, it runs before each */
	long hits;

	bool is_nfs; /* no RENAME_NOREPLACE, and no extended attributes */
	struct timespec ctime; /* of all files, unless it is 0 */
	time_t now;	       /* the wall clock, unless it is 0 */
} plan;

static const struct world *world;

/* ---- system calls ---- */

static bool is_planned(const char *call, const char *name)
{
	if (plan.times == 0) {
		return false;
	}
	if (plan.call != NULL && strcmp(plan.call, call) != 0) {
		return false;
	}
	return plan.name == NULL || strcmp(plan.name, name) == 0;
}

/* True: the call must fail, and errno is set. */
static bool fails(const char *call, const char *name)
{
	if (!is_planned(call, name) || plan.skip-- > 0) {
		return false;
	}
	plan.times--;
	plan.hits++;
	if (plan.command != NULL) {
		sh(world, plan.command);
	}
	errno = plan.errnum;
	return plan.errnum != 0;
}

#define WRAPPED(call) typeof(call) __real_##call, __wrap_##call
WRAPPED(openat);
WRAPPED(stat);
WRAPPED(fstat);
WRAPPED(fstatat);
WRAPPED(faccessat);
WRAPPED(realpath);
WRAPPED(readdir);
WRAPPED(pread);
WRAPPED(write);
WRAPPED(close);
WRAPPED(fsync);
WRAPPED(syncfs);
WRAPPED(mkdirat);
WRAPPED(renameat);
WRAPPED(renameat2);
WRAPPED(unlinkat);
WRAPPED(fgetxattr);
WRAPPED(fstatfs);
WRAPPED(usleep);
WRAPPED(clock_gettime);
WRAPPED(inotify_init1);
WRAPPED(inotify_add_watch);

/* The store creates files only with this mode. */
int __wrap_openat(int at, const char *name, int flags, ...)
{
	return fails("openat", name) ? -1
				     : __real_openat(at, name, flags, 0600);
}

int __wrap_stat(const char *path, struct stat *sb)
{
	return fails("stat", "") ? -1 : __real_stat(path, sb);
}

static int with_ctime(int result, struct stat *sb)
{
	if (plan.ctime.tv_sec != 0) {
		sb->st_ctim = plan.ctime;
	}
	return result;
}

int __wrap_fstat(int fd, struct stat *sb)
{
	return fails("fstat", "") ? -1 : with_ctime(__real_fstat(fd, sb), sb);
}

int __wrap_fstatat(int at, const char *name, struct stat *sb, int flags)
{
	if (fails("fstatat", name)) {
		return -1;
	}
	return with_ctime(__real_fstatat(at, name, sb, flags), sb);
}

int __wrap_faccessat(int at, const char *name, int mode, int flags)
{
	return fails("faccessat", name)
		   ? -1
		   : __real_faccessat(at, name, mode, flags);
}

char *__wrap_realpath(const char *path, char *out)
{
	return fails("realpath", "") ? NULL : __real_realpath(path, out);
}

struct dirent *__wrap_readdir(DIR *dir)
{
	return fails("readdir", "") ? NULL : __real_readdir(dir);
}

ssize_t __wrap_pread(int fd, void *p, size_t n, off_t offset)
{
	return fails("pread", "") ? -1 : __real_pread(fd, p, n, offset);
}

ssize_t __wrap_write(int fd, const void *p, size_t n)
{
	if (fd != STDERR_FILENO && fails("write", "")) {
		return -1;
	}
	return __real_write(fd, p, n);
}

/* As on NFS, a close that fails has lost what was written. */
int __wrap_close(int fd)
{
	bool was_written = (fcntl(fd, F_GETFL) & O_ACCMODE) == O_WRONLY;

	if (was_written && fails("close", "")) {
		int emptied = ftruncate(fd, 0);

		POST(emptied == 0);
		(void)__real_close(fd);
		errno = plan.errnum;
		return -1;
	}
	return __real_close(fd);
}

/* Nobody pulls the plug, so a sync need not take time. */
int __wrap_fsync(int fd KV_UNUSED)
{
	return fails("sync", "") ? -1 : 0;
}

int __wrap_syncfs(int fd KV_UNUSED)
{
	return fails("sync", "") ? -1 : 0;
}

int __wrap_mkdirat(int at, const char *name, mode_t mode)
{
	return fails("mkdirat", name) ? -1 : __real_mkdirat(at, name, mode);
}

int __wrap_renameat(int from_at, const char *from, int at, const char *name)
{
	return fails("renameat", name)
		   ? -1
		   : __real_renameat(from_at, from, at, name);
}

int __wrap_renameat2(int from_at, const char *from, int at, const char *name,
		     unsigned flags)
{
	if (fails("renameat2", name)) {
		return -1;
	}
	if (plan.is_nfs) {
		errno = EINVAL;
		return -1;
	}
	return __real_renameat2(from_at, from, at, name, flags);
}

int __wrap_unlinkat(int at, const char *name, int flags)
{
	return fails("unlinkat", name) ? -1 : __real_unlinkat(at, name, flags);
}

ssize_t __wrap_fgetxattr(int fd, const char *name, void *p, size_t n)
{
	if (plan.is_nfs) {
		errno = ENOTSUP;
		return -1;
	}
	return __real_fgetxattr(fd, name, p, n);
}

int __wrap_usleep(useconds_t us KV_UNUSED)
{
	return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *t)
{
	if (clock == CLOCK_REALTIME && plan.now != 0) {
		*t = (struct timespec){.tv_sec = plan.now};
		return 0;
	}
	return __real_clock_gettime(clock, t);
}

/* Why inotify reports nothing. */
static enum deafness { HEARS, NO_INSTANCES, NO_WATCHES, REMOTE_DISK } deafness;

int __wrap_inotify_init1(int flags)
{
	errno = EMFILE;
	return deafness == NO_INSTANCES ? -1 : __real_inotify_init1(flags);
}

int __wrap_inotify_add_watch(int fd, const char *path, uint32_t mask)
{
	if (deafness == NO_WATCHES) {
		errno = ENOSPC;
		return -1;
	}
	return deafness == REMOTE_DISK
		   ? 1
		   : __real_inotify_add_watch(fd, path, mask);
}

int __wrap_fstatfs(int fd, struct statfs *fs)
{
	int result = __real_fstatfs(fd, fs);

	if (deafness == REMOTE_DISK) {
		fs->f_type = NFS_SUPER_MAGIC;
	}
	return result;
}

/* ---- helpers ---- */

static int begin(void **state)
{
	plan = (struct plan){0};
	deafness = HEARS;
	(void)set_up(state);
	world = *state;
	return 0;
}

/* Ends the plan. False: no call was hit. */
static bool was_hit(void)
{
	bool hit = plan.hits > 0;

	plan = (struct plan){0};
	return hit;
}

static void plan_error(const char *call, long skip, int errnum)
{
	plan = (struct plan){
	    .call = call, .skip = skip, .times = 1, .errnum = errnum};
}

/* "/a=1 /b=2", or "failed". An unreadable key has the value "?". */
static const char *scan_text(struct world *w, struct store_scan req)
{
	static char text[256];
	struct store_page *page = world_scan(w, &req);
	int n = 0;

	if (page == NULL) {
		return "failed";
	}
	text[0] = '\0';
	for (size_t i = 0; i < page->n; i++) {
		const struct store_pair *p = &page->pairs[i];
		struct slice value = p->unreadable ? slice_str("?") : p->value;

		n += snprintf(text + n, sizeof text - (size_t)n, "%s%.*s=%.*s",
			      i == 0 ? "" : " ", (int)p->key.n, p->key.p,
			      (int)value.n,
			      value.n == 0 ? "" : (const char *)value.p);
	}
	store_page_free(page);
	return text;
}

static const char *read_text(struct world *w, const char *key)
{
	struct slice name = slice_str(key);

	return scan_text(w, (struct store_scan){.keys = &name, .n_keys = 1});
}

/* The version that a listing gives to the only key. */
static struct store_version listed_version(struct world *w)
{
	struct store_scan req = {.names_only = true};
	struct store_page *page = world_scan(w, &req);
	struct store_version version;

	assert_non_null(page);
	assert_int_equal(page->n, 1);
	version = page->pairs[0].version;
	store_page_free(page);
	return version;
}

/* ---- errors while reading ---- */

/* The scan either fails or shows the truth, whichever call fails: once, or from
 * then on. */
static void expect_truth_or_error(struct world *w, struct store_scan req,
				  const char *truth)
{
	static const long lengths[] = {1, FOREVER};

	for (size_t i = 0; i < KV_COUNT(lengths); i++) {
		long skip = 0;
		const char *text;

		do {
			plan_error(NULL, skip++, EIO);
			plan.times = lengths[i];
			text = scan_text(w, req);
			if (strcmp(text, "failed") == 0) {
				assert_int_equal(w->err.status,
						 KV_NOT_REACHABLE);
			} else {
				assert_string_equal(text, truth);
			}
		} while (was_hit());
		assert_true(skip > 10);
	}
}

static void an_io_error_at_the_folder_is_no_bad_path(void **state)
{
	plan_error("stat", 0, EIO);
	assert_int_equal(try_open(*state, "d", 0), KV_NOT_REACHABLE);
	assert_true(was_hit());
	sh(*state, "touch file");
	assert_int_equal(try_open(*state, "file/d", 0), KV_BAD_ARGUMENT);
}

static void an_io_error_hides_no_key(void **state)
{
	const char *truth = "/a=1 /b=2 /b/c=3 /l=3";
	struct slice keys[] = {slice_str("/a"), slice_str("/b"),
			       slice_str("/b/c"), slice_str("/l")};
	struct world *w = *state;

	sh(w, "cd d; mkdir b; printf 1 >a; printf 2 >b%value; printf 3 >b/c; "
	      "ln -s b/c l");
	open_dir(w, "d", 0);
	expect_truth_or_error(w, (struct store_scan){0}, truth);
	expect_truth_or_error(
	    w, (struct store_scan){.keys = keys, .n_keys = KV_COUNT(keys)},
	    truth);
}

/* ---- changes while reading ---- */

static void an_edit_shows_in_the_ctime_alone(void **state)
{
	static const struct timespec ctimes[] = {{1001, 5}, {1001, 6}};
	struct world *w = *state;
	struct store_version before;

	sh(w, "printf 1 >d/a; touch -r d/a then");
	plan = (struct plan){.ctime = {1000, 5}, .now = 2000};
	for (size_t i = 0; i < KV_COUNT(ctimes); i++) {
		before = listed_version(w);
		sh(w,
		   "v=$(cat d/a); printf $((v + 1)) >d/a; touch -r then d/a");
		/* Nothing shows the edit, so the file is not read again. */
		assert_true(store_version_eq(listed_version(w), before));
		plan.ctime = ctimes[i];
		assert_false(store_version_eq(listed_version(w), before));
	}
}

/* Some file systems count time in steps of two seconds. */
static void an_edit_within_one_tick_is_noticed(void **state)
{
	struct world *w = *state;
	struct store_version before;

	sh(w, "printf 1 >d/a; touch -r d/a then");
	plan = (struct plan){.ctime = {1000, 0}, .now = 1001};
	before = listed_version(w);
	sh(w, "printf 2 >d/a; touch -r then d/a");
	assert_false(store_version_eq(listed_version(w), before));
}

static void a_file_that_changes_is_read_again(void **state)
{
	struct world *w = *state;

	sh(w, "printf 1 >d/a");
	plan = (struct plan){
	    .call = "pread", .times = 1, .command = "printf 234 >d/a"};
	assert_string_equal(read_text(w, "/a"), "/a=234");

	/* The same size, and an edit after the read. */
	plan = (struct plan){.call = "fstat",
			     .skip = 1,
			     .times = 1,
			     .command =
				 "c=$(stat -c %z d/a); "
				 "while [ \"$(stat -c %z d/a)\" = \"$c\" ]; do "
				 "printf 567 >d/a; done"};
	assert_string_equal(read_text(w, "/a"), "/a=567");
}

static void a_key_that_moves_is_not_missed(void **state)
{
	struct world *w = *state;

	sh(w, "printf 1 >d/a%value");
	open_dir(w, "d", 0);
	plan = (struct plan){.call = "fstatat",
			     .name = "a%value",
			     .times = 1,
			     .command = "mv d/a%value d/a"};
	assert_string_equal(read_text(w, "/a"), "/a=1");
	plan = (struct plan){.call = "openat",
			     .name = "a",
			     .times = 1,
			     .command = "mv d/a d/a%value"};
	assert_tree(w, "/a=1");
	assert_true(was_hit());
}

/* Points `now` to the other one of the folders 1 and 2. */
#define SWAP "ln -s $((3 - $(readlink now))) next; mv -T next now"

static void a_key_is_looked_up_in_the_new_folder(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir 1 2; printf old >1/a; printf new >2/a; ln -s 1 now");
	open_dir(w, "now", 0);
	plan = (struct plan){
	    .call = "fstatat", .times = 1, .command = SWAP "; rm -r 1"};
	assert_string_equal(read_text(w, "/a"), "/a=new");
	plan = (struct plan){
	    .call = "fstatat", .times = 1, .command = "rm -r 2 now"};
	assert_string_equal(read_text(w, "/a"), "failed");
}

static void a_listing_is_of_one_version(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir 1 2; printf 1 >1/a; printf 2 >2/b; ln -s 1 now");
	open_dir(w, "now", 0);
	plan = (struct plan){.call = "readdir", .times = 1, .command = SWAP};
	assert_tree(w, "/b=2");

	/* This is called once in each walk. */
	plan = (struct plan){
	    .call = "openat", .name = ".", .times = FOREVER, .command = SWAP};
	assert_string_equal(scan_text(w, (struct store_scan){0}), "failed");
	assert_non_null(strstr(w->err.text, "swapped faster"));
}

static void a_listing_is_of_one_config_map(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir ..2026_1 ..2026_2; printf 1 >..2026_1/a; "
	      "touch ..2026_2/a ..2026_2/b; ln -s ..2026_1 ..data; "
	      "ln -s ..data/a .");
	plan = (struct plan){.call = "pread",
			     .times = 1,
			     .command = "cd d; ln -sfT ..2026_2 ..data; "
					"ln -s ..data/b ."};
	assert_tree(w, "/a= /b=");
}

static void changes_are_found_without_inotify(void **state)
{
	struct world *w = *state;
	struct puller p;

	for (enum deafness why = NO_INSTANCES; why <= REMOTE_DISK; why++) {
		sh(w, "printf 1 >d/a");
		open_dir(w, "d?quiet=20&poll=24h", 0);
		deafness = why;
		puller_start(w, &p, "", 0);
		sh(w, "printf 2 >new; mv new d/a");
		assert_next(w, &p, "/a=2");
		puller_close(w, &p);
	}
}

/* ---- errors while writing ---- */

struct change {
	const char *key, *value; /* value NULL: a delete */
	enum store_guard guard;
	int status;	    /* if the disk works */
	const char *before; /* the key as read_text() shows it */
	const char *after;
};

static struct store_op op_of(struct world *w, const struct change *c)
{
	struct slice key = slice_str(c->key);
	struct store_op op =
	    c->value == NULL ? op_delete(c->key) : op_put(c->key, c->value);

	op.guard = c->guard;
	if (c->guard == STORE_GUARD_VERSION) {
		struct store_scan req = {.keys = &key, .n_keys = 1};
		struct store_page *page = world_scan(w, &req);

		assert_non_null(page);
		op.expect = page->pairs[0].version;
		store_page_free(page);
	}
	return op;
}

/* The write's result is true, whichever call fails. */
static void expect_true_result(struct world *w, const struct change *c)
{
	bool hit = true;

	for (long skip = 0; hit; skip++) {
		struct store_op op = op_of(w, c);
		const char *now;

		plan_error(NULL, skip, EIO);
		(void)world_op(w, &op);
		hit = was_hit();
		if (w->err.status == KV_OK) {
			assert_int_equal(op.status, KV_OK);
		}
		now = read_text(w, c->key);
		if (op.status == c->status || op.status == KV_UNKNOWN_OUTCOME) {
			assert_string_equal(now, c->after);
		} else {
			assert_true(hit && (op.status == KV_NOT_REACHABLE ||
					    op.status == KV_CANCELED));
			assert_string_equal(now, c->before);
		}
		if (strcmp(now, c->before) != 0) {
			sh(w, "rm -r d; cp -a before d");
		}
	}
}

static void an_io_error_falsifies_no_result(void **state)
{
	static const struct change changes[] = {
	    {"/a", "new", STORE_GUARD_VERSION, KV_OK, "/a=1", "/a=new"},
	    {"/a", "new", STORE_GUARD_ABSENT, KV_KEY_EXISTS, "/a=1", "/a=1"},
	    {"/a", NULL, STORE_GUARD_VERSION, KV_OK, "/a=1", ""},
	    {"/a/x", "new", STORE_GUARD_ABSENT, KV_OK, "", "/a/x=new"},
	    {"/b", NULL, STORE_GUARD_NONE, KV_OK, "/b=2", ""},
	    {"/b/c", NULL, STORE_GUARD_NONE, KV_OK, "/b/c=3", ""},
	    {"/e", "new", STORE_GUARD_ABSENT, KV_KEY_EXISTS, "/e=4", "/e=4"},
	};
	struct world *w = *state;

	sh(w, "cd d; mkdir b; printf 1 >a; printf 2 >b%value; printf 3 >b/c; "
	      "printf 4 >e%value; cp -a . ../before");
	for (size_t i = 0; i < KV_COUNT(changes); i++) {
		expect_true_result(w, &changes[i]);
	}
}

static void a_full_disk_leaves_the_old_value(void **state)
{
	static const int errnums[] = {ENOSPC, EDQUOT};
	struct world *w = *state;

	(void)world_put(w, "/a", "old");
	for (size_t i = 0; i < KV_COUNT(errnums); i++) {
		plan_error("write", 0, errnums[i]);
		assert_int_equal(try(w, op_put("/a", "new")), KV_NO_SPACE);
		assert_files(w, "a");
		assert_tree(w, "/a=old");
	}
}

static void a_read_only_disk_is_the_fault_of_no_key(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "1");

	plan_error("faccessat", 0, EROFS);
	assert_int_equal(world_op(w, &op), KV_DENIED);
	assert_int_equal(op.status, KV_CANCELED);
}

static void nothing_is_done_before_it_is_synced(void **state)
{
	static const size_t sizes[] = {1, MANY};
	struct world *w = *state;
	struct store_op ops[MANY];
	char keys[MANY][8];

	for (size_t i = 0; i < MANY; i++) {
		(void)snprintf(keys[i], sizeof keys[i], "/%02zu", i);
		ops[i] = op_put(keys[i], "v");
	}
	for (size_t i = 0; i < KV_COUNT(sizes); i++) {
		struct store_write req = {.ops = ops, .n_ops = sizes[i]};

		plan_error("sync", 0, EIO); /* of the values */
		assert_int_equal(world_write(w, &req), KV_NOT_REACHABLE);
		assert_files(w, "");

		req = (struct store_write){.ops = ops, .n_ops = sizes[i]};
		plan_error("sync", 1, EIO); /* of the names */
		assert_int_equal(world_write(w, &req), KV_UNKNOWN_OUTCOME);
		assert_int_equal(ops[0].status, KV_UNKNOWN_OUTCOME);
		assert_true(req.settled);
		sh(w, "rm d/*");
	}
}

/* ---- others who write ---- */

static void a_file_that_appears_is_not_replaced(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "ours");

	op.guard = STORE_GUARD_ABSENT;
	for (int nfs = 0; nfs < 2; nfs++) {
		plan = (struct plan){.call = "renameat2",
				     .times = 1,
				     .command = "printf theirs >d/a",
				     .is_nfs = nfs == 1};
		assert_int_equal(try(w, op), KV_KEY_EXISTS);
		assert_tree(w, "/a=theirs");
		sh(w, "rm d/a");
		assert_int_equal(try(w, op), KV_OK);
		sh(w, "rm d/a");
	}
}

static void a_file_that_vanishes_fails_its_guard(void **state)
{
	struct world *w = *state;
	struct store_op op = op_put("/a", "1");

	assert_int_equal(world_op(w, &op), KV_OK);
	op.guard = STORE_GUARD_VERSION;
	op.expect = op.version;
	plan = (struct plan){
	    .call = "openat", .name = "a", .times = 1, .command = "rm d/a"};
	assert_int_equal(try(w, op), KV_KEY_MODIFIED);
	assert_files(w, "");
}

static void on_nfs_an_error_frees_no_name(void **state)
{
	struct world *w = *state;

	sh(w, "printf 1 >d/a; printf 2 >d/a%value");
	plan_error("fstatat", 0, ESTALE);
	plan.name = "a%value";
	plan.is_nfs = true;
	assert_int_equal(try(w, op_put("/a/b", "3")), KV_NOT_REACHABLE);
	sh(w, "[ $(cat d/a d/a%value) = 12 ]");
}

static void on_nfs_only_folders_that_we_emptied_go(void **state)
{
	struct world *w = *state;

	plan.is_nfs = true;
	sh(w, "mkdir d/theirs");
	(void)world_put(w, "/ours/k", "v");
	(void)world_delete(w, "/ours/k");
	assert_tree(w, "");
	assert_files(w, "theirs");
}

static void the_files_of_another_writer_are_left_alone(void **state)
{
	struct world *w = *state;
	char path[128];
	int fd;

	(void)snprintf(path, sizeof path, "%s/d", w->dir);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_int_equal(flock(fd, LOCK_EX), 0);
	sh(w, "touch d/.kvmirror-tmp-1");
	assert_int_equal(try(w, op_put("/a", "1")), KV_TIMED_OUT);
	assert_tree(w, "");
	assert_files(w, ".kvmirror-tmp-1");
	assert_int_equal(close(fd), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, tear_down)

static void a_change_lists_no_folder(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "mkdir d/s; printf 1 | tee d/s/a d/s/b >d/s/c");
	open_dir(w, "d?quiet=20&poll=1h", 0);
	/* The first listing reads 8 names, and the ends of two folders. */
	plan = (struct plan){
	    .call = "readdir", .skip = 10, .times = FOREVER, .errnum = EIO};
	puller_start(w, &p, "", 0);
	sh(w, "printf 2 >d/s/a; mv d/s/b d/b");
	assert_next(w, &p, "/b=1 /s/a=2 -/s/b");
	puller_close(w, &p);
	world_close(w);
}

static void git_may_begin_during_a_listing(void **state)
{
	struct world *w = *state;

	sh(w, "mkdir d/.git; printf old >d/a");
	open_dir(w, "d?quiet=1&wait=1h", 0);
	plan = (struct plan){.call = "readdir",
			     .times = 1,
			     .command =
				 "cd d; : >.git/index.lock; rm a; (sleep 0.2; "
				 "printf new >a; rm .git/index.lock) &"};
	assert_tree(w, "/a=new");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    TEST(an_io_error_at_the_folder_is_no_bad_path),
	    TEST(an_io_error_hides_no_key),
	    TEST(an_edit_shows_in_the_ctime_alone),
	    TEST(an_edit_within_one_tick_is_noticed),
	    TEST(a_file_that_changes_is_read_again),
	    TEST(a_key_that_moves_is_not_missed),
	    TEST(a_key_is_looked_up_in_the_new_folder),
	    TEST(a_listing_is_of_one_version),
	    TEST(a_listing_is_of_one_config_map),
	    TEST(changes_are_found_without_inotify),
	    TEST(a_change_lists_no_folder),
	    TEST(git_may_begin_during_a_listing),
	    TEST(an_io_error_falsifies_no_result),
	    TEST(a_full_disk_leaves_the_old_value),
	    TEST(a_read_only_disk_is_the_fault_of_no_key),
	    TEST(nothing_is_done_before_it_is_synced),
	    TEST(a_file_that_appears_is_not_replaced),
	    TEST(a_file_that_vanishes_fails_its_guard),
	    TEST(on_nfs_an_error_frees_no_name),
	    TEST(on_nfs_only_folders_that_we_emptied_go),
	    TEST(the_files_of_another_writer_are_left_alone),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
