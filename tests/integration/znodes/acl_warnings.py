"""The table of test_acl_warnings.sh."""
import importlib

for module in "acl_ways_back", "acl_switches":
    importlib.import_module(module)  # it adds its rows

# Each way, each step, each situation and each kind of URI occurs. The slowest rows come first.
SAMPLE = """
    failover_dead-replaced failover_forced-root_open_copy back-replaced back-superset cutover-open_copy rejoin-replaced
    rejoin_wiped-all_open failover_forced-open_both failover_restarted-chosen failover_lost-open_copy rejoin_creates-secrets
    rejoin_creates-nothing conflict_and_cutover-copy rollback_and_failover-login rejoin_file-copy uncopied-failover_forced
    rollback-no_inherit rollback_without_agent-login conflict-no_login routine_save-login released_hold-copy held_deletes-copy
    refill_undo-open sync_file-copy sync_rollback-login history-login history-copy delete_never-login sync_copy_back-login
    quiet_create-saved_values quiet_overwrite-history cutover_after_set_acl verify-healthy refill-open_both refill_wiped-replaced
    single_sync-open_copy single_sync-root_open_copy verify-root_open_copy protected_while_following failover_wiped-root_open_copy
    second_rotation-cutover restore_over_revoked_login rejoin_removes_login export typed_copy-ordinary_mirror
""".split()
