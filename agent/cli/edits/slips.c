/* slips.c: finds slips in the patterns of a route. */
#include "agent/cli/edits/slips.h"

#include "agent/cli/edits/warnings.h"
#include "agent/rules/pattern_use.h"
#include "store/base/log.h"

void slips_in_patterns(const struct conf_route *r, json_t *warnings)
{
	struct pattern_use use;

	pattern_use_init(&use, r);
	for (size_t i = 0; i < use.n; i++) {
		const struct pattern *p = &use.patterns[i];
		enum pattern_flaw flaw = pattern_flaw_of(p);
		char text[KV_ERR_TEXT_MAX];

		if (flaw != PATTERN_HAS_PREFIX) {
			continue; /* only the keys can tell */
		}
		(void)pattern_warning(p, text);
		if (warnings == NULL) {
			LOG_WARN("check this pattern", LOG_S("route", r->name),
				 LOG_S("reason", text));
		} else {
			(void)warnings_add(warnings, r->name, text);
		}
	}
	pattern_use_free(&use);
}
