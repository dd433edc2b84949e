/* lost_acls.h: warns if a single pass puts data without ACLs back into a
 * ZooKeeper whose URI has a login. The lost secret may have been the only
 * protected znode, so nothing but that login can show the danger. */
#ifndef KV_LOST_ACLS_H
#define KV_LOST_ACLS_H

#include "agent/cli/cli.h"
#include "agent/cutover/cutover.h"
#include "agent/process/agent.h"

/* Fill it with zeros. */
struct lost_acls {
	bool applies;
	const char *command; /* borrowed; begins each line */
	const char *warning; /* NULL once it is printed */
	struct cutover_keys created;
};

/* Call this once the route is open, before it writes. It warns at once, unless
 * the command is quiet. `command` must outlive the struct. */
void lost_acls_begin(struct lost_acls *l, const struct agent_route *r,
		     const struct cli_args *args, const char *command);
/* The pass is about to create this znode, or a dry run would. */
void lost_acls_note_new(struct lost_acls *l, struct slice key);
/* After a pass that has written: names the znodes that it has created. */
void lost_acls_report(const struct lost_acls *l, const struct route_status *st);
void lost_acls_free(struct lost_acls *l);

#endif /* KV_LOST_ACLS_H */
