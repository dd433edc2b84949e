/* cutover_plan.c: the order of each command. A row is a stage: the step that
 * `status` shows, when the stage is checked, what begins it, and what says
 * whether it is done. Any check may abort the command. cutover_finish.c has
 * --finish, which is no struct cutover. */
#include "agent/cutover/cutover_int.h"

static enum cutover_result end_dry_run(struct cutover *c)
{
	return c->st.order.dry_run ? cutover_succeed(c) : CUTOVER_PROCEED;
}

/* clang-format off */
static const struct cutover_stage cutover_stages[] = {
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_await_route},
    /* LOOK finds whatever the later steps would, while the writers write. */
    {CUTOVER_LOOK,   AWAITS, cutover_begin_marks,    cutover_check_marks},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_neighbours},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_nested},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_team},
    {CUTOVER_LOOK,   POLLS,  cutover_begin_survey,   cutover_check_survey},
    /* Early, since a half-made ledger shows that no mark was sent. */
    {CUTOVER_LOOK,   AWAITS, cutover_prepare_preview, cutover_check_job},
    {CUTOVER_LOOK,   QUEUES, cutover_begin_look,     cutover_check_look},
    {CUTOVER_LOOK,   AWAITS, cutover_begin_left_out, cutover_check_left_out},
    {CUTOVER_LOOK,   POLLS,  cutover_begin_parents,  cutover_check_parents},
    {CUTOVER_LOOK,   AWAITS, cutover_begin_leases,   cutover_check_leases},
    {CUTOVER_LOOK,   AWAITS, cutover_begin_former,   cutover_check_job},
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_check_counters},
    /* Its preview of VERIFY. A key that the source changes between the two
     * catch-ups is no difference: the route has copied it, or has listed it. */
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_open_preview},
    {CUTOVER_LOOK,   POLLS,  cutover_begin_catch_up, cutover_check_catch_up},
    {CUTOVER_LOOK,   QUEUES, cutover_begin_compare,  cutover_check_compare},
    {CUTOVER_LOOK,   POLLS,  cutover_begin_catch_up, cutover_check_catch_up},
    {CUTOVER_LOOK,   AWAITS, cutover_end_preview,    cutover_check_judge},
    {CUTOVER_LOOK,   AWAITS, cutover_drop_ledger,    cutover_check_job},
    /* A group holds its sessions together, as a server limits their number. */
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_await_turn},
    {CUTOVER_LOOK,   POLLS,  cutover_begin_sessions, cutover_await_sessions},
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_await_peers},
    {CUTOVER_LOOK,   AWAITS, cutover_end_sessions,   cutover_check_sessions},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_findings},
    {CUTOVER_LOOK,   AWAITS, NULL,                   end_dry_run},
    {CUTOVER_LOOK,   AWAITS, cutover_prepare_ledger, cutover_check_job},
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_await_announcement},
    {CUTOVER_LOOK,   POLLS,  NULL,                   cutover_await_peers},
    /* Whenever the source changes again, the cutover repeats from here. */
    {CUTOVER_FREEZE, POLLS,  cutover_begin_freeze,   cutover_check_freeze},
    {CUTOVER_DRAIN,  POLLS,  cutover_begin_drain,    cutover_check_drain},
    /* The comparison writes the ledger of ROUTE-back, so that name must be free. */
    {CUTOVER_VERIFY, AWAITS, NULL,                   cutover_recheck_settings},
    {CUTOVER_VERIFY, QUEUES, cutover_begin_compare,  cutover_check_compare},
    {CUTOVER_VERIFY, AWAITS, NULL,                   cutover_check_clients},
    {CUTOVER_VERIFY, POLLS,  cutover_begin_expiry,   cutover_check_expiry},
    {CUTOVER_VERIFY, AWAITS, cutover_begin_judge,    cutover_check_judge},
    {CUTOVER_VERIFY, AWAITS, NULL,                   cutover_check_findings},
    {CUTOVER_VERIFY, AWAITS, NULL,                   cutover_check_verdict},
    {CUTOVER_VERIFY, AWAITS, NULL,                   cutover_recheck_settings},
    {CUTOVER_SWITCH, POLLS,  cutover_begin_silence,  cutover_check_silence},
    /* It is committed. A single route passes the next two at once. */
    {CUTOVER_SWITCH, AWAITS, cutover_begin_pledge,   cutover_check_pledge},
    {CUTOVER_SWITCH, AWAITS, NULL,                   cutover_await_decision},
    {CUTOVER_SWITCH, AWAITS, cutover_send,           cutover_check_decision},
};

/* With --all, the failover_all_ checks skip a route as soon as it would need
 * --force. */
static const struct cutover_stage failover_stages[] = {
    {CUTOVER_LOOK,   POLLS,  cutover_begin_marks,    failover_all_check_marks},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_all_check_primary},
    {CUTOVER_LOOK,   AWAITS, failover_all_begin_journal, failover_all_check_journal},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_nested},
    {CUTOVER_LOOK,   POLLS,  NULL,                   failover_check_cut_row},
    {CUTOVER_LOOK,   AWAITS, failover_begin_facts,   failover_check_facts},
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_neighbours},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_all_check_force},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_check_rival},
    {CUTOVER_LOOK,   QUEUES, failover_begin_count,   failover_check_count},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_all_check_force},
    {CUTOVER_LOOK,   QUEUES, failover_begin_old,     failover_check_old},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_note_servers},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_note_shared_target},
    {CUTOVER_LOOK,   AWAITS, NULL,                   failover_note_others},
    {CUTOVER_LOOK,   AWAITS, failover_preview_counters, end_dry_run},
    {CUTOVER_LOOK,   AWAITS, failover_begin_listing_back, failover_check_force},
    {CUTOVER_SWITCH, AWAITS, failover_begin_switch,  failover_check_switch},
    {CUTOVER_SWITCH, AWAITS, failover_begin_listing, failover_check_listing},
    {CUTOVER_SWITCH, POLLS,  NULL,                   failover_save_data},
    {CUTOVER_SWITCH, POLLS,  failover_begin_release, failover_await_release},
    {CUTOVER_SWITCH, AWAITS, failover_begin_counters, cutover_succeed},
};

static const struct cutover_stage rejoin_stages[] = {
    {CUTOVER_LOOK,   AWAITS, cutover_begin_marks,    cutover_check_marks},
    {CUTOVER_LOOK,   AWAITS, NULL,                   rejoin_check_cut_row},
    {CUTOVER_LOOK,   QUEUES, rejoin_begin_look,      rejoin_check_look},
    {CUTOVER_LOOK,   AWAITS, cutover_begin_former,   cutover_check_job},
    {CUTOVER_LOOK,   AWAITS, NULL,                   rejoin_check_escape},
    {CUTOVER_LOOK,   AWAITS, cutover_prepare_preview, cutover_check_job},
    {CUTOVER_LOOK,   QUEUES, rejoin_begin_preview,   rejoin_check_preview},
    {CUTOVER_LOOK,   AWAITS, NULL,                   rejoin_check_flags},
    {CUTOVER_LOOK,   AWAITS, cutover_drop_ledger,    cutover_check_job},
    /* Late, so that an agent that has just started has read the cards. */
    {CUTOVER_LOOK,   AWAITS, NULL,                   cutover_check_team},
    {CUTOVER_LOOK,   AWAITS, NULL,                   end_dry_run},
    {CUTOVER_LOOK,   AWAITS, rejoin_begin_adopt,     cutover_check_marks},
    /* The keeper may have followed a newer mark meanwhile. */
    {CUTOVER_LOOK,   AWAITS, NULL,                   rejoin_check_cut_row},
    {CUTOVER_LOOK,   AWAITS, NULL,                   rejoin_open_file},
    {CUTOVER_LOOK,   AWAITS, cutover_prepare_ledger, cutover_check_job},
    {CUTOVER_VERIFY, QUEUES, rejoin_begin_save,      rejoin_check_save},
    {CUTOVER_DRAIN,  AWAITS, NULL,                   rejoin_await_file},
    {CUTOVER_DRAIN,  POLLS,  NULL,                   rejoin_await_client},
    {CUTOVER_DRAIN,  AWAITS, NULL,                   cutover_recheck_settings},
    {CUTOVER_DRAIN,  AWAITS, NULL,                   cutover_check_team},
    {CUTOVER_DRAIN,  QUEUES, rejoin_begin_copy,      rejoin_check_copy},
    {CUTOVER_SWITCH, AWAITS, rejoin_begin_switch,    cutover_check_switch},
};

static const struct cutover_stage forget_stages[] = {
    {CUTOVER_LOOK,   AWAITS, cutover_prepare_preview, cutover_check_job},
    {CUTOVER_LOOK,   QUEUES, forget_begin_preview,   forget_check_preview},
    {CUTOVER_LOOK,   AWAITS, cutover_drop_ledger,    cutover_check_job},
    {CUTOVER_LOOK,   AWAITS, NULL,                   forget_note_shared_target},
    {CUTOVER_LOOK,   POLLS,  NULL,                   forget_await_lead},
    {CUTOVER_LOOK,   AWAITS, NULL,                   end_dry_run},
    {CUTOVER_SWITCH, AWAITS, forget_begin_switch,    cutover_check_switch},
};

static const struct cutover_plan plans[] = {
    [CUTOVER_PLANNED]  = {cutover_stages,  KV_COUNT(cutover_stages),  CUTOVER_FREEZE},
    [CUTOVER_FAILOVER] = {failover_stages, KV_COUNT(failover_stages), CUTOVER_LOOK},
    [CUTOVER_REJOIN]   = {rejoin_stages,   KV_COUNT(rejoin_stages),   CUTOVER_LOOK},
    [CUTOVER_FORGET]   = {forget_stages,   KV_COUNT(forget_stages),   CUTOVER_LOOK},
};
/* clang-format on */

const struct cutover_plan *cutover_plan_for(const struct cutover_order *o)
{
	PRE((size_t)o->kind < KV_COUNT(plans));
	PRE(!o->is_for_all || (o->kind == CUTOVER_FAILOVER && !o->force));
	return &plans[o->kind];
}
