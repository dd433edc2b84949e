"""The table of test_numbers.sh."""
import importlib

for module in "recoveries", "counters", "gaps":
    importlib.import_module(module)  # it adds its rows

# Each way, each style and nearly each rule occurs. The slowest rows come first.
SAMPLE = """
    cost_of_locks-general named_after_restart-being_raised gap_is_awaited-wait rate_limit_does_not_apply-standby_fast
    failover_agent_alive-fast_skip ha_after_takeover-general rejoin_and_back-general_skip refill_backup_went_back-fast_skip
    restore_tree-protected busy_lock_adds_no_rows-protected deleted_directory_stays_away-fast back-default
    failover_agent_restarted-general_skip failover_agent_lost-default refill_standby_deletes_held-general_skip
    one_of_two_is_paused-standby_fast excluded_parent-exclude agent_stops_without_source-backup_fast
    drawn_while_disconnected-standby_fast target_is_cut_off-fast slow_reading_lowers_nothing-general
    directory_is_deleted_during_backlog-fast too_far-together too_far_is_dropped too_far_is_allowed went_back-restart
    named_after_restart-refused empty_parent-by_restore_filter converted_keeper-by_cutover_default pair_with_same_name diff_says_behind
    late_parent-repaired diff_says_prefix_is_behind
""".split()

NOT_ON_3_4 = "keeper|digests"  # the relay needs multiRead to play a Keeper, and 3.4 hides no digests
