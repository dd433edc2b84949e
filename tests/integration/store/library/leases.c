/* leases.c: keys that go by themselves, on the store of the URI. Prints a line
 * for each thing that has happened; test_library.sh compares them.
 *
 *   leases URI        TTL and leases
 *   leases URI leave  puts /left with a lease, and ends without ending it
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <store/client.h>

enum { SHORT_MS = 1000, LONG_MS = 30000 };

static void need(int rv, const struct kv_err *err)
{
	if (rv != KV_OK) {
		printf("%s: %s\n", kv_status_name(rv), err->text);
		exit(1);
	}
}

static void expect(struct kv_client *c, const char *key, bool there)
{
	struct kv_err err;
	bool found;

	need(kv_exists(c, key, &found, &err), &err);
	printf("%s %s%s\n", key, found ? "is there" : "is gone",
	       found == there ? "" : ", and should not be");
}

/* Waits until the store has deleted the key. The watch was opened before. */
static void until_gone(struct kv_client *c, struct kv_watch *w, const char *key)
{
	struct kv_change change;
	struct kv_err err;
	bool found;

	need(kv_exists(c, key, &found, &err), &err);
	while (found) {
		need(kv_next(w, KV_FOREVER, &change, &err), &err);
		kv_change_free(&change);
		need(kv_exists(c, key, &found, &err), &err);
	}
	printf("%s went\n", key);
}

int main(int argc, char **argv)
{
	struct kv_client *c;
	struct kv_lease *lease;
	struct kv_watch *w;
	struct kv_err err;

	need(kv_open(argv[1], &c, &err), &err);
	if (argc > 2) {
		need(kv_lease(c, SHORT_MS, &lease, &err), &err);
		need(kv_lease_put(lease, "/left", "1", 1, &err), &err);
		exit(0);
	}
	need(kv_watch(c, "/", &w, &err), &err);

	/* A lease takes a key over from a TTL, whose time then means nothing.
	 */
	need(kv_put_ttl(c, "/taken", "1", 1, SHORT_MS, &err), &err);
	need(kv_lease(c, LONG_MS, &lease, &err), &err);
	need(kv_lease_put(lease, "/taken", "2", 1, &err), &err);
	need(kv_lease_put(lease, "/service", "here", 4, &err), &err);
	need(kv_put_ttl(c, "/short", "1", 1, SHORT_MS, &err), &err);
	expect(c, "/short", true);
	until_gone(c, w, "/short");
	until_gone(c, w, "/left");
	expect(c, "/taken", true);
	expect(c, "/service", true);
	printf("the lease %s\n", kv_lease_is_held(lease) ? "holds" : "is lost");
	need(kv_lease_end(lease, &err), &err);
	expect(c, "/taken", false);
	expect(c, "/service", false);

	/* An ordinary put ends the time of a key, except in Consul. */
	need(kv_put_ttl(c, "/again", "1", 1, SHORT_MS, &err), &err);
	if (strncmp(argv[1], "consul", 6) == 0) {
		need(kv_delete(c, "/again", &err), &err);
	}
	need(kv_put(c, "/again", "2", 1, &err), &err);
	need(kv_put_ttl(c, "/short", "1", 1, SHORT_MS, &err), &err);
	until_gone(c, w, "/short");
	expect(c, "/again", true);
	if (strncmp(argv[1], "etcd", 4) != 0 &&
	    kv_put_ttl(c, "/long", "1", 1, UINT32_MAX, &err) !=
		KV_BAD_ARGUMENT) {
		printf("49 days are not too long\n");
	}
	expect(c, "/long", false);
	kv_watch_close(w);
	kv_close(c);
	return 0;
}
