/* leader.c: several of these run, and one of them leads. It says so in a key,
 * which only the leader may write.
 *
 *   leader URI NAME     leads until its lock is lost
 */
#include <stdio.h>
#include <string.h>

#include <store/client.h>

int main(int argc, char **argv)
{
	struct kv_client *c;
	struct kv_change change;
	struct kv_watch *w;
	struct kv_lock *lock;
	struct kv_err err;
	int rv;

	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc != 3 || kv_open(argv[1], &c, &err) != KV_OK) {
		return 2;
	}
	if (kv_lock(c, "/leader", KV_FOREVER, &lock, &err) != KV_OK ||
	    kv_lock_put(lock, "/leader", argv[2], strlen(argv[2]), &err) !=
		KV_OK ||
	    kv_watch(c, "/jobs", &w, &err) != KV_OK) {
		fprintf(stderr, "%s\n", err.text);
		kv_close(c);
		return 1;
	}
	printf("%s leads\n", argv[2]);
	while (kv_lock_is_held(lock)) {
		rv = kv_next(w, 100, &change, &err);
		if (rv == KV_OK && !change.deleted) {
			printf("%s does %s\n", argv[2], change.entry.key);
			rv = kv_lock_put(lock, "/done", change.entry.key,
					 strlen(change.entry.key), &err);
		}
		kv_change_free(&change);
		if (rv != KV_OK && rv != KV_TIMED_OUT) {
			break;
		}
	}
	fprintf(stderr, "%s leads no more\n", argv[2]);
	kv_watch_close(w);
	(void)kv_unlock(lock, NULL);
	kv_close(c);
	return 0;
}
