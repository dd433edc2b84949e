"""The table of test_numbers.sh."""
import importlib

for module in "recoveries", "counters":
    importlib.import_module(module)  # it adds its rows

# Each way, each style and nearly each rule occurs. The slowest rows come first.
SAMPLE = """
    rate_limit_does_not_apply-standby_fast failover_agent_alive-fast_skip ha_after_takeover-general rejoin_and_back-general_skip
    failover_without_keep refill_backup_went_back-fast_skip restore_tree-fast_skip_acls restore_all-general_acls
    busy_lock_adds_no_rows-fast_acls deleted_directory_stays_away-fast cost_of_locks-general back-fast
    failover_agent_restarted-general_skip failover_agent_lost-fast refill_standby_deletes_held-general_skip
    one_of_two_is_paused-standby_fast excluded_parent-exclude agent_stops_without_source-backup_fast cost_of_locks-fast
    second_of_two_is_removed-standby_general empty_queue_at_cutover-fast drawn_while_disconnected-standby_fast
    route_is_paused-standby_general target_is_cut_off-fast short_lived_directory_stays_away-fast slow_reading_lowers_nothing-general
    drawn_while_disconnected-backup_fast transient_parent_is_not_raised_far refusal_is_logged directory_is_deleted_during_backlog-fast
""".split()
