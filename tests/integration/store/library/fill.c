/* fill.c: several threads fill a cache over one client, and one of them looks
 * on. Each key is made once, by whoever is first.
 *
 *   fill URI
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <store/client.h>

enum { THREADS = 8, KEYS = 200 };

struct filler {
	struct kv_client *c;
	int made;
	struct kv_err err;
};

static void *fill(void *arg)
{
	struct filler *f = arg;
	char key[32];
	int rv = KV_OK;

	for (int i = 0; i < KEYS && rv == KV_OK; i++) {
		(void)snprintf(key, sizeof key, "/cache/%d", i);
		rv = kv_create(f->c, key, key, strlen(key), &f->err);
		f->made += rv == KV_OK;
		rv = rv == KV_KEY_EXISTS ? KV_OK : rv;
	}
	return rv == KV_OK ? NULL : f;
}

/* Ends when the client is closed. */
static void *look_on(void *arg)
{
	struct kv_watch *w = arg;
	struct kv_change change;
	long seen = 0;

	while (kv_next(w, KV_FOREVER, &change, NULL) == KV_OK) {
		kv_change_free(&change);
		seen++;
	}
	kv_watch_close(w);
	return seen > 0 ? w : NULL;
}

int main(int argc, char **argv)
{
	struct filler fillers[THREADS];
	pthread_t threads[THREADS], watcher;
	struct kv_entries all;
	struct kv_client *c;
	struct kv_watch *w;
	struct kv_err err;
	void *result;
	int made = 0;

	if (argc != 2 || kv_open(argv[1], &c, &err) != KV_OK ||
	    kv_watch(c, "/cache", &w, &err) != KV_OK ||
	    pthread_create(&watcher, NULL, look_on, w) != 0) {
		return 2;
	}
	for (int i = 0; i < THREADS; i++) {
		fillers[i] = (struct filler){.c = c};
		if (pthread_create(&threads[i], NULL, fill, &fillers[i]) != 0) {
			return 2;
		}
	}
	for (int i = 0; i < THREADS; i++) {
		(void)pthread_join(threads[i], &result);
		if (result != NULL) {
			printf("%s\n", fillers[i].err.text);
		}
		made += fillers[i].made;
	}
	if (kv_list(c, "/cache", &all, &err) != KV_OK) {
		printf("%s\n", err.text);
		return 1;
	}
	printf("%d made, %zu there\n", made, all.n);
	kv_list_free(&all);
	kv_close(c);
	(void)pthread_join(watcher, &result);
	printf("the watcher %s\n", result != NULL ? "saw them" : "slept");
	return 0;
}
