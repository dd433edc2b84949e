/* waiting.c: shows why a command waits for a store; see waiting.h. */
#include "agent/cli/waiting.h"

#include <stdio.h>

#include "agent/cli/progress.h"
#include "store/base/log.h"

void waiting_log(const struct kv_err *previous, const struct kv_err *err)
{
	if (previous->status == KV_OK && !progress_has_terminal()) {
		LOG_WARN("retrying", LOG_S("reason", err->text));
	}
}

bool waiting_line(const struct kv_err *last, uint64_t silent_ms,
		  const struct store *store, const struct store *other,
		  char *buf, size_t cap)
{
	if (last->status != KV_OK) {
		(void)snprintf(buf, cap, PROGRESS_WAITING "%s", last->text);
		return true;
	}
	(void)snprintf(buf, cap, "Waiting for an answer from %s%s%s",
		       store_uri(store)->shown, other == NULL ? "" : " or ",
		       other == NULL ? "" : store_uri(other)->shown);
	return silent_ms >= WAITING_SILENT_MS;
}
