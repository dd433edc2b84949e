"""The table of test_acl_outcomes.sh."""
import importlib

for module in "acl_switches", "acl_ways_back", "acl_rights", "acl_changes", "acl_parents", "acl_open_targets", "acl_upgrades":
    importlib.import_module(module)  # it adds its rows

# Nearly each step, each situation and each kind of refusal occurs. The slowest rows come first.
SAMPLE = """
    shared_open_prefix shared_prefix_with_replaced_login-stopped former_rights_at_target sasl-source back-login_replaced
    only_listed_parent_is_polled back_with_opened_acl-key rejoin_with_opened_acl acl_before_data-sync protected_after_create
    rejoin-login_replaced rejoin_wiped-private upgrade_after_cutover-open_primary back_from_etcd-reverse_route cutover-protected_later
    failover_wiped-root_healthy refill_wiped-root_private failover-standby_opened reverse_route-private ha-login_replaced
    rejoin_file-healthy upgrade_before_cutover upgrade_protected_by_hand-protected_source own_acl_stays-reconcile pair-login_replaced
    following-protected_later restart-login_replaced refill-open_prefix refill_from_backup-healthy restore-private
    stateless_sync-login_replaced rollback-login_replaced conflict-healthy refill_undo-healthy history-login_replaced
    export_to_new_store restore_without_acls-inherit least_rights former_rights_at_source from_etcd
    refused_sync-etcd_without_login refused_sync-zookeeper_without_gate refused_sync-zookeeper_inherits_open_acl
    refused_route-etcd_ignores_login gate_with_later_key wiped_while_inheriting-write rotated_password-with_state saved_without_acls-open
    parent_opened_at_target-reconcile parent_left_out_by_target parent_has_value_at_target-sync empty_parent_with_replaced_login-wildcard
    diff_finds_open_prefix restore_without_acls_lacks_parents-existing_prefix opened_on_purpose-reverse
    rotated_while_running diff_by_another_login own_acl_outlasts_rehearsal open_copy_from_etcd back_below_public_parent-default refill_from_etcd
    rejoin_wiped_from_etcd
""".split()

NOT_ON_3_4 = "former_rights_at_source"  # it hides no digests
