/* identity.c: compares a store's identity with the saved one. */
#include "agent/rules/identity/identity.h"

#include <stdio.h>

#include "store/base/hash.h"

bool identity_is_unsure(const char *saved)
{
	return strcmp(saved, IDENTITY_UNSURE) == 0 ||
	       strcmp(saved, IDENTITY_DOUBTED) == 0;
}

enum identity_verdict identity_judge(const char *saved, const char *reported)
{
	if (saved[0] == '\0' || strcmp(saved, reported) == 0) {
		return IDENTITY_SAME;
	}
	if (reported[0] == '\0' && !identity_is_unsure(saved)) {
		return IDENTITY_DOUBT;
	}
	return IDENTITY_OTHER;
}

bool identity_learn(char saved[STORE_IDENTITY_MAX], const char *reported)
{
	if (saved[0] != '\0' || reported[0] == '\0') {
		return false;
	}
	(void)snprintf(saved, STORE_IDENTITY_MAX, "%s", reported);
	return true;
}

uint64_t identity_hash(struct slice bytes)
{
	struct kv_hash hash = kv_hash(bytes);
	uint64_t number = 0;

	for (size_t i = 0; i < sizeof number; i++) {
		number = number << 8 | hash.b[i];
	}
	return number | 1;
}
