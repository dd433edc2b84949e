/* test_dir_shape.c: the options trim, strip, expand and hidden of the store
 * dir:, and listings of only what has changed. */
#include "store/internal/unreadable.h"
#include "tests/unit/dir/test_dir_world.h"

#define ALL "trim=yes&strip=txt,.conf&expand=yaml,json,properties&hidden=skip"
#define FOLLOWED "d?quiet=20&poll=1h&"

/* The value, "?" if the key is unreadable, or "-" if it is missing. */
static const char *by_name(struct world *w, struct slice key)
{
	static char text[64];
	struct store_scan req = {.keys = &key, .n_keys = 1};
	struct store_page *page = world_scan(w, &req);

	assert_non_null(page);
	if (page->n == 0) {
		(void)snprintf(text, sizeof text, "-");
	} else if (page->pairs[0].unreadable) {
		(void)snprintf(text, sizeof text, "?");
	} else {
		(void)slice_print(page->pairs[0].value, text, sizeof text);
	}
	store_page_free(page);
	return text;
}

#define assert_key(w, key, text) \
	assert_string_equal(by_name(w, slice_str(key)), text)

static void assert_why(const struct world *w, const char *key, const char *part)
{
	const char *why = store_why_unreadable(w->st, slice_str(key));

	if (why == NULL || strstr(why, part) == NULL) {
		fail_msg("%s: %s", key, why == NULL ? "no reason" : why);
	}
}

static void trim_removes_one_line_ending(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; printf 'a\\n' >1; printf 'a\\r\\n' >2; printf ' a \\n\\n' "
	      ">3; printf 'a\\r' >4; printf '\\357\\273\\277a' >5; echo >6; : "
	      ">7; printf 'k: |\\n  a\\n' >8.yml");
	assert_key(w, "/1", "a%0A");
	open_dir(w, "d?" ALL, 0);
	assert_tree(w, "/1=a /2=a /3= a %0A /4=a%0D /5=a /6= /7= /8/k=a%0A");
}

static void only_files_lose_their_extension(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir a f.conf; for f in a.txt a/b.conf c.txt.txt .txt "
	      "e.md f.conf/g; do printf 1 >$f; done");
	open_dir(w, "d?strip=txt,conf", 0);
	assert_tree(w, "/.txt=1 /a=1 /a/b=1 /c.txt=1 /e.md=1 /f.conf/g=1");
	assert_key(w, "/a.txt", "-");
	assert_key(w, "/c", "-");
}

static void hidden_names_are_skipped_below_the_prefix(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir .h s; echo 1 | tee .env .h/a .h/.b s/.c >s/d; echo "
	      "'.k: 1' | tee .x.yml >y.yml; ln -s .h/a link");
	open_dir(w, "d?" ALL, 0);
	assert_tree(w, "/link=1 /s/d=1 /y/.k=1");
	assert_key(w, "/.h/a", "-");
	assert_key(w, "/.x/.k", "-");
	open_dir(w, "d?prefix=/.h&" ALL, 0);
	assert_tree(w, "/a=1");
}

static void files_are_expanded(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir app; echo 'db: {host: a}' >app.yml; echo 1 >app/x; "
	      "echo '[1, 2]' >l.json; echo a.b=c >p.properties");
	open_dir(w, "d?" ALL, 0);
	assert_key(w, "/app/db/host", "a");
	assert_key(w, "/app/db", "-");
	assert_tree(w, "/app/db/host=a /app/x=1 /l=[1,2] /p/a.b=c");
	open_dir(w, "d?prefix=/app/db&" ALL, 0);
	assert_tree(w, "/host=a");
}

static void environment_files_are_expanded_on_request(void **state)
{
	struct world *w = *state;

	sh(w,
	   "cd d; printf \"A='1'\" | tee .env .env.local .env.json a.env >b");
	open_dir(w, "d?expand=yaml,properties", 0);
	assert_key(w, "/a.env", "A='1'");
	assert_key(w, "/.env/A", "-");
	open_dir(w, "d?expand=env", 0);
	assert_tree(
	    w, "/.env.json=A='1' /.env.local/A=1 /.env/A=1 /a/A=1 /b=A='1'");
	assert_key(w, "/.env/A", "1");
	assert_key(w, "/.env", "-");
	assert_key(w, "/b/A", "-");
	open_dir(w, "d?prefix=/.env.local&expand=env", 0);
	assert_tree(w, "/A=1");
	open_dir(w, "d?expand=env&hidden=skip", 0);
	assert_tree(w, "/a/A=1 /b=A='1'");
}

static void only_changed_keys_are_reported(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "mkdir 1; echo '{a: 1, b: 1, c: 1}' >1/f.yml; echo 1 >1/k; cp -r "
	      "1 2; echo '{b: 1, a: 2}' >2/f.yml; printf 1 >2/k; rmdir d; ln "
	      "-s 1 d");
	open_dir(w, FOLLOWED ALL, 0);
	puller_start(w, &p, "", 0);
	sh(w, "ln -s 2 next; mv -T next d");
	assert_next(w, &p, "/f/a=2 -/f/c");
	assert_true(p.batch->changes[1].inferred);
	puller_close(w, &p);
}

static void a_bad_file_deletes_nothing(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "echo '{a: 1, z: 1}' >d/f.yml");
	open_dir(w, FOLLOWED ALL, 0);
	puller_start(w, &p, "", 0);
	sh(w, "printf 'a: 2\\na: 3\\n' >d/f.yml");
	assert_next(w, &p, "/f= /f/a= /f/z=");
	assert_true(p.batch->changes[1].unreadable);
	assert_why(w, "/f/z", "f.yml: line 2");
	sh(w, ": >d/f.yml");
	assert_next(w, &p, "/f= /f/a= /f/z=");
	assert_why(w, "/f", "empty");
	assert_key(w, "/f/any", "?");
	sh(w, "echo '{a: 1, z: 2}' >d/f.yml");
	assert_next(w, &p, "-/f /f/z=2 /f/a=1");
	puller_close(w, &p);
}

static void neither_of_two_files_with_one_key_is_used(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir f; echo 1 | tee a a.txt f/k >f/ok; printf 'j: "
	      "1\\nk: 1\\n' >f.yml");
	open_dir(w, "d?" ALL, 0);
	assert_key(w, "/a", "?");
	assert_key(w, "/f/k", "?");
	assert_unreadable(w, "/a /f /f/k");
	assert_why(w, "/f/j",
		   "f.yml: line 2: the key /f/k also comes from f/k");
	assert_key(w, "/f/j", "?");
	assert_key(w, "/f/ok", "1");
}

static void a_new_file_can_clash_with_an_unchanged_one(void **state)
{
	struct world *w = *state;
	struct puller p;

	sh(w, "mkdir d/f; echo '{j: 1, k: 1}' >d/f.yml");
	open_dir(w, FOLLOWED ALL, 0);
	puller_start(w, &p, "", 0);
	sh(w, "echo 2 >d/f/k");
	assert_next(w, &p, "/f= /f/j= /f/k=");
	sh(w, "rm d/f/k");
	assert_next(w, &p, "-/f /f/j=1 /f/k=1");
	puller_close(w, &p);
}

static void bad_options_are_refused(void **state)
{
	static const char *const uris[] = {"d?expand=toml", "d?expand=yaml,",
					   "d?strip=*.txt", "d?strip=tar.gz",
					   "d?strip=.",	    "d?trim=maybe",
					   "d?hidden=no",   "d?wait=25h"};

	for (size_t i = 0; i < KV_COUNT(uris); i++) {
		assert_int_equal(try_open(*state, uris[i], 0), KV_BAD_ARGUMENT);
	}
}

/* ---- random changes ---- */

static unsigned pick(uint64_t *seed, size_t n)
{
	*seed = *seed * 6364136223846793005U + 1442695040888963407U;
	return (unsigned)((*seed >> 33) % n);
}

static void change_something(struct world *w, uint64_t *seed)
{
	static const char *const paths[] = {
	    "a",       "a.txt",	  "a.yml", "a%value", "a/b", "a/b.yml", "a/b/c",
	    "a/c.txt", "a.txt/b", "b",	   "b/b",     ".h",  ".h/b",	"a-b"};
	static const char *const commands[] = {"echo \"b: $n\" >$x",
					       "echo \"c: $n\" >$x",
					       "echo \"b: {c: $n}\" >$x",
					       "echo \"k$n: 1\" >$x",
					       "echo '{' >$x",
					       "rm -r $x",
					       "rm -r $x $y",
					       "mkdir -p $x",
					       "mv -T $x $y",
					       "ln -sT $PWD/$x $y",
					       "ln -T $x $y"};
	const char *x = paths[pick(seed, KV_COUNT(paths))];
	const char *y = paths[pick(seed, KV_COUNT(paths))];
	unsigned n = pick(seed, 3);
	char line[256];

	(void)snprintf(line, sizeof line,
		       "cd d; x=%s y=%s n=%u; (%s) 2>/dev/null || true", x, y,
		       n, commands[pick(seed, KV_COUNT(commands))]);
	sh(w, line);
}

/* Whatever a whole listing or a read then finds to be different gets a later
 * index. */
static void assert_nothing_was_missed(struct world *w, uint64_t index, int step)
{
	struct store_scan names = {.names_only = true};
	struct store_page *page = world_scan(w, &names);
	struct store_scan values = {0};

	assert_non_null(page);
	for (size_t i = 0; i < page->n; i++) {
		if (!page->pairs[i].unreadable) {
			assert_string_not_equal(by_name(w, page->pairs[i].key),
						"?");
		}
	}
	store_page_free(page);
	page = world_scan(w, &values);
	assert_non_null(page);
	if (page->origin.index != index) {
		sh(w, "find d -ls");
		fail_msg("a change was missed in step %d", step);
	}
	store_page_free(page);
}

static void partial_listings_agree_with_whole_ones(void **state)
{
	static const char *const uris[] = {"d?quiet=0&poll=1h",
					   "d?quiet=0&poll=1h&" ALL};
	struct world *w = *state;
	uint64_t seed = 1;
	struct puller p;

	for (size_t i = 0; i < KV_COUNT(uris); i++) {
		open_dir(w, uris[i], 0);
		puller_start(w, &p, "", 0);
		for (int step = 0; step < 300; step++) {
			change_something(w, &seed);
			puller_ask(&p, p.batch->origin.index + 1);
			assert_int_equal(puller_wait(w, &p), KV_OK);
			assert_nothing_was_missed(w, p.batch->origin.index,
						  step);
		}
		puller_close(w, &p);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    in_a_folder(trim_removes_one_line_ending),
	    in_a_folder(only_files_lose_their_extension),
	    in_a_folder(hidden_names_are_skipped_below_the_prefix),
	    in_a_folder(files_are_expanded),
	    in_a_folder(environment_files_are_expanded_on_request),
	    in_a_folder(only_changed_keys_are_reported),
	    in_a_folder(a_bad_file_deletes_nothing),
	    in_a_folder(neither_of_two_files_with_one_key_is_used),
	    in_a_folder(a_new_file_can_clash_with_an_unchanged_one),
	    in_a_folder(bad_options_are_refused),
	    in_a_folder(partial_listings_agree_with_whole_ones),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
