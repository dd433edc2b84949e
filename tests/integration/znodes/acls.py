"""The table of test_acls.sh."""
import importlib

for module in "ways", "rules", "containers":
    importlib.import_module(module)  # it adds its rows

# Each way, each shape and each rule occurs. The slowest rows come first.
SAMPLE = """
    silent_source_returns silent_source_failover primary_is_down unknown_scheme returning_container emptied_above_foreign_child
    container_returns_during_look second_cutover_by_other_agent second_cutover_after_restart-open second_cutover_after_another_job-protected
    deleted_value_blocks_second_cutover-protected empty_znode_is_drift_before_any_switch
    container_stays_away-protected container_returns-protected container_returns_just_before_switch-open container_is_written-null
    container_is_no_difference-protected verify_finds_what_no_server_removes-open
    value_is_deleted-protected reverse-leaves_source reverse-include rejoin-any_child refill-nonempty_both pair-leaves_both ha-same_prefix
    emptied_reverse-nonempty_source emptied_prefix-after_set_acl open_parents-include open_parents_after_cutover-leaves_values
    drained_queue-leaves_source changed_acl-revoked first_copy-leaves_target following-general_reader following-nonempty_source
    wiped_target-include single_pass-prefix_value single_pass-prefix_null single_pass-nonempty_target restore-plain followed_backup
    last_child-include delete_all-leaves_source closed_by_client_delete_all-include
    login-read_only no_login_at_target no_login_is_refused-parent hidden_digests_of_prefix
    above_prefix existing_parent-protected written_option-inherit quarantined_parent leases-keep
    source_denies source_lacks_parent emptied-leaves_both emptied_after_set_acl_goes-leaves_both emptied_at_old_store shared_prefix-below
""".split()

# It has no containers and no x509, and hides no digests.
NOT_ON_3_4 = "container|second_cutover|primary_is_down|value_is_deleted|verify_finds|unknown_scheme|digests"
