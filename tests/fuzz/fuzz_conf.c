/* fuzz_conf.c: configuration files of any text.
 *
 *   text --conf_check--> routes, or a sentence with the file's name
 */
#include "conf/conf.h"

#include <unistd.h>

#include "tests/fuzz/fuzz.h"

static void check_file(struct slice text)
{
	static int file = -1;
	static char path[64];
	struct conf *c;
	struct kv_err err = {0};
	int rv;

	if (file < 0) {
		FILE *f = tmpfile();

		FUZZ_CHECK(f != NULL);
		file = fileno(f);
		(void)snprintf(path, sizeof path, "/proc/self/fd/%d", file);
	}
	FUZZ_CHECK(ftruncate(file, 0) == 0);
	FUZZ_CHECK(pwrite(file, text.p, text.n, 0) == (ssize_t)text.n);
	rv = conf_check(path, NULL, &c, &err);
	FUZZ_CHECK(rv == KV_OK || rv == KV_BAD_ARGUMENT);
	if (rv != KV_OK) {
		FUZZ_CHECK(strncmp(err.text, path, strlen(path)) == 0);
		return;
	}
	FUZZ_CHECK(c->n_routes > 0);
	for (size_t i = 0; i < c->n_routes; i++) {
		FUZZ_CHECK(c->routes[i].name[0] != '\0');
		FUZZ_CHECK(c->routes[i].line > 0);
	}
	conf_free(c);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	check_file(slice_of(p, n));
	return 0;
}
