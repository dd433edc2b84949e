/* config.c: a program that keeps its settings in a store, and follows their
 * changes, also after its server was away.
 *
 *   config URI     ends when the setting /config/stop is there
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <store/client.h>

static bool stop;

static void use(const struct kv_entry *e, bool deleted)
{
	printf("%s = %s\n", e->key, deleted ? "(default)" : e->value);
	stop = stop || strcmp(e->key, "/config/stop") == 0;
}

/* Opens the watch first: what changes while the tree is read is reported. */
static int load(struct kv_client *c, struct kv_watch **w, struct kv_err *err)
{
	struct kv_entries all;
	int rv = kv_watch(c, "/config", w, err);

	if (rv != KV_OK) {
		return rv;
	}
	rv = kv_list(c, "/config", &all, err);
	for (size_t i = 0; i < all.n; i++) {
		use(&all.list[i], false);
	}
	kv_list_free(&all);
	return rv;
}

static int follow(struct kv_watch *w, struct kv_err *err)
{
	struct kv_change change;
	int rv = KV_OK;

	while (!stop && rv == KV_OK) {
		rv = kv_next(w, KV_FOREVER, &change, err);
		if (rv == KV_OK) {
			use(&change.entry, change.deleted);
			kv_change_free(&change);
		}
	}
	return rv;
}

int main(int argc, char **argv)
{
	struct kv_client *c;
	struct kv_watch *w;
	struct kv_err err;

	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc != 2 || kv_open(argv[1], &c, &err) != KV_OK) {
		return 1;
	}
	while (!stop) {
		if (load(c, &w, &err) != KV_OK || follow(w, &err) != KV_OK) {
			fprintf(stderr, "%s\n", err.text);
			(void)sleep(1);
		}
		kv_watch_close(w);
	}
	kv_close(c);
	return 0;
}
