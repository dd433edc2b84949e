/* inspect.h: findings, and the report of `inspect`, as JSON. */
#ifndef KV_INSPECT_H
#define KV_INSPECT_H

#include "agent/read/forecast.h"
#include "agent/report/json.h"

/* Appends a finding to an array. */
void report_finding(json_t *list, enum finding_kind kind, const char *level,
		    const struct finding *f);
/* A new array of the findings, the blocking ones first. */
json_t *report_findings(const struct forecast *f) KV_MUSTCHECK;
/* A new object. PRE: the forecast has an inventory. */
json_t *report_inspect(const struct forecast *f) KV_MUSTCHECK;

#endif /* KV_INSPECT_H */
