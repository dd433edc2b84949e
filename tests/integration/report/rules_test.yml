# The alerts of deploy/prometheus/rules.yml, for `promtool test rules`.
# test_alerts.sh runs it in a folder with a copy of that file.
#
# One sample a minute: "0+60x10" is 0, 60, ... 600, "1x10" is eleven times 1.
# Most tests look at ALERTS, which lists all firing alerts: the expected alert
# must fire, and no other.
rule_files:
  - rules.yml

evaluation_interval: 1m

tests:
  - name: a mass delete, a long pause, and trouble without an alert of its own
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x130
      - series: kvmirror_route_mass_deletes_total{instance="a",route="wiped"}
        values: 0x4 1x125
      - series: kvmirror_route_phase{instance="a",route="paused",phase="paused"}
        values: 1x130
      - series: kvmirror_route_health{instance="a",route="wiped",level="needs_person"}
        values: 0x4 1x20 0x104
      - series: kvmirror_route_health{instance="a",route="ill",level="needs_person"}
        values: 1x30 0x99
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 24m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorMassDelete",alertstate="firing",instance="a",route="wiped",severity="critical"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorUnhealthy",alertstate="firing",instance="a",level="needs_person",route="ill",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 119m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 121m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorPaused",alertstate="firing",instance="a",phase="paused",route="paused",severity="warning"}
            value: 1

  - name: a source was restored from an old backup
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x70
      - series: kvmirror_route_rollback_timestamp_seconds{instance="a",route="r"}
        values: 0x4 300x65
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorRollback",alertstate="firing",instance="a",route="r",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 66m
        exp_samples: []

  # The route tries again and again, and its lag grows by a second each second.
  - name: all stores are down for ten minutes
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x20
      - series: kvmirror_config_last_reload_successful{instance="a"}
        values: 1x20
      - series: kvmirror_state_disk_free_bytes{instance="a"}
        values: 10000000000x20
      - series: kvmirror_state_size_bytes{instance="a"}
        values: 1000000x20
      - series: kvmirror_route_lag_seconds{instance="a",route="app"}
        values: 0+60x10 0x10
      - series: kvmirror_route_seeded{instance="a",route="app"}
        values: 1x20
      - series: kvmirror_route_phase{instance="a",route="app",phase="following"}
        values: 1 0x9 1x10
      - series: kvmirror_route_phase{instance="a",route="app",phase="backoff"}
        values: 0 1x9 0x10
      - series: kvmirror_route_phase{instance="a",route="app",phase="held"}
        values: 0x20
      - series: kvmirror_route_phase{instance="a",route="app",phase="failed"}
        values: 0x20
      - series: kvmirror_route_phase{instance="a",route="app",phase="paused"}
        values: 0x20
      - series: kvmirror_route_scanned_keys_total{instance="a",route="app"}
        values: 100x20
      - series: kvmirror_route_changes_total{instance="a",route="app",op="put"}
        values: 100x20
      - series: kvmirror_route_quarantined_keys{instance="a",route="app",reason="size"}
        values: 0x20
      - series: kvmirror_route_conflicts_total{instance="a",route="app",decision="source_wins"}
        values: 0x20
    promql_expr_test:
      # A short outage fires no alert.
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 10m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorBehind",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
      # The stores are back.
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
    alert_rule_test:
      - eval_time: 10m
        alertname: KvmirrorBehind
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, route: app}
            exp_annotations:
              summary: Route app is 10m 0s behind its source.
              description: >-
                Check the route's last error with kvmirror status. Usually a
                store is not responding, or the source is changing faster than
                the target accepts writes.
              runbook: deploy/docs/on-call.md#kvmirrorbehind

  - name: stores are down for half an hour
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x40
      - series: kvmirror_route_lag_seconds{instance="a",route="app"}
        values: 0+60x40
      - series: kvmirror_route_seeded{instance="a",route="app"}
        values: 1x40
      - series: kvmirror_route_phase{instance="a",route="app",phase="backoff"}
        values: 1x40
    promql_expr_test:
      - expr: ALERTS{alertstate="firing",severity="critical"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorBehind",alertstate="firing",instance="a",route="app",severity="critical"}
            value: 1

  # Each of these lags, for a known reason.
  - name: paused, held and failed routes
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x40
      - series: kvmirror_route_lag_seconds{instance="a",route="paused"}
        values: 0+60x40
      - series: kvmirror_route_lag_seconds{instance="a",route="held"}
        values: 0+60x40
      - series: kvmirror_route_lag_seconds{instance="a",route="failed"}
        values: 0+60x40
      - series: kvmirror_route_seeded{instance="a",route="paused"}
        values: 1x40
      - series: kvmirror_route_seeded{instance="a",route="held"}
        values: 1x40
      - series: kvmirror_route_seeded{instance="a",route="failed"}
        values: 1x40
      - series: kvmirror_route_phase{instance="a",route="paused",phase="paused"}
        values: 1x40
      - series: kvmirror_route_phase{instance="a",route="held",phase="held"}
        values: 1x40
      - series: kvmirror_route_phase{instance="a",route="failed",phase="failed"}
        values: 1x40
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorHeld",alertstate="firing",instance="a",phase="held",route="held",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorHeld",alertstate="firing",instance="a",phase="held",route="held",severity="critical"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorFailed",alertstate="firing",instance="a",phase="failed",route="failed",severity="critical"}
            value: 1

  # Under `conflict: stop` a route looks again now and then whether the conflict
  # is still there. The alert keeps firing until somebody decides.
  - name: a conflict that stops a route
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x60
      - series: kvmirror_route_phase{instance="a",route="app",phase="held"}
        values: 1x5 0x3 1x5 0x1 1x5 0x30
    promql_expr_test:
      # In how many of the 29 minutes up to then it fired.
      - expr: count_over_time(ALERTS{alertstate="firing"}[28m])
        eval_time: 30m
        exp_samples:
          - labels: '{alertname="KvmirrorHeld",alertstate="firing",instance="a",phase="held",route="app",severity="critical"}'
            value: 29
      - expr: ALERTS{alertstate="firing"}
        eval_time: 40m

  # The agent ends after five minutes. Two scrapes that fail are no alarm.
  - name: no agent
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x5 _x20
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 11m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorAbsent",alertstate="firing",severity="critical"}
            value: 1

  # After 30 minutes, job "gone" loses its only agent for 20 minutes, and
  # "shared" loses one of two. "rolled" only replaces its pod.
  - name: one of two Deployments vanishes
    interval: 1m
    input_series:
      - series: kvmirror_build_info{job="gone",instance="a"}
        values: 1x30 stale
      - series: kvmirror_build_info{job="gone",instance="b"}
        values: _x50 1x20
      - series: kvmirror_build_info{job="shared",instance="c"}
        values: 1x70
      - series: kvmirror_build_info{job="shared",instance="d"}
        values: 1x30 stale
      - series: kvmirror_build_info{job="rolled",instance="e"}
        values: 1x30 stale
      - series: kvmirror_build_info{job="rolled",instance="f"}
        values: _x27 1x43
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 34m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 40m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorVanished",alertstate="firing",job="gone",severity="critical"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorVanished",alertstate="firing",job="shared",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 65m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorVanished",alertstate="firing",job="shared",severity="warning"}
            value: 1

  # "stuck" reads nothing. "busy" reads, "writes" has read all and writes, and
  # "waits" has not had its turn: others are copied first.
  - name: first copies
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x60
      - series: kvmirror_route_seeded{instance="a",route="stuck"}
        values: 0x60
      - series: kvmirror_route_seeded{instance="a",route="busy"}
        values: 0x60
      - series: kvmirror_route_seeded{instance="a",route="writes"}
        values: 0x60
      - series: kvmirror_route_seeded{instance="a",route="waits"}
        values: 0x60
      - series: kvmirror_route_scanned_keys_total{instance="a",route="stuck"}
        values: 7x60
      - series: kvmirror_route_scanned_keys_total{instance="a",route="busy"}
        values: 0+10x60
      - series: kvmirror_route_scanned_keys_total{instance="a",route="writes"}
        values: 50x60
      - series: kvmirror_route_scanned_keys_total{instance="a",route="waits"}
        values: 0x60
      - series: kvmirror_route_changes_total{instance="a",route="stuck",op="put"}
        values: 7x60
      - series: kvmirror_route_changes_total{instance="a",route="busy",op="put"}
        values: 0x60
      - series: kvmirror_route_changes_total{instance="a",route="writes",op="put"}
        values: 0+5x60
      - series: kvmirror_route_changes_total{instance="a",route="waits",op="put"}
        values: 0x60
      - series: kvmirror_route_phase{instance="a",route="stuck",phase="reconciling"}
        values: 1x60
      - series: kvmirror_route_phase{instance="a",route="busy",phase="reconciling"}
        values: 1x60
      - series: kvmirror_route_phase{instance="a",route="writes",phase="reconciling"}
        values: 1x60
      - series: kvmirror_route_phase{instance="a",route="waits",phase="reconciling"}
        values: 0x60
      - series: kvmirror_route_lag_seconds{instance="a",route="busy"}
        values: 0+60x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 50m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorFirstCopyStuck",alertstate="firing",instance="a",route="stuck",severity="warning"}
            value: 1

  - name: keys in quarantine
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x60
      - series: kvmirror_route_quarantined_keys{instance="a",route="app",reason="size"}
        values: 0x4 2x40
      - series: kvmirror_route_quarantined_keys{instance="a",route="app",reason="name"}
        values: 0x4 1x40
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 21m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorQuarantine",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
    alert_rule_test:
      - eval_time: 21m
        alertname: KvmirrorQuarantine
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, route: app}
            exp_annotations:
              summary: Route app has quarantined keys (3).
              description: >-
                The target cannot store these keys, or rejects them. kvmirror
                status --list quarantine shows the reasons. Fix the cause, or
                exclude the keys.
              runbook: deploy/docs/on-call.md#kvmirrorquarantine

  # A conflict that stops the route has an alert of its own.
  - name: conflicts
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x60
      - series: kvmirror_route_conflicts_total{instance="a",route="old",decision="source_wins"}
        values: 5x60
      - series: kvmirror_route_conflicts_total{instance="a",route="app",decision="source_wins"}
        values: 5x20 7x40
      - series: kvmirror_route_conflicts_total{instance="a",route="held",decision="stopped"}
        values: 5x20 7x40
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 22m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorConflicts",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 40m

  - name: conflicts between scrapes, or before the first one
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x90
      - series: kvmirror_route_conflicts_total{instance="new",route="app",decision="source_wins"}
        values: _x60 5x30
      - series: process_start_time_seconds{instance="new"}
        values: _x60 3590x30
      - series: kvmirror_route_conflicts_total{instance="found-late",route="app",decision="source_wins"}
        values: _x60 5x30
      - series: process_start_time_seconds{instance="found-late"}
        values: _x60 0x30
      - series: kvmirror_route_conflicts_total{instance="as-many-again",route="app",decision="source_wins"}
        values: 5x90
      - series: process_start_time_seconds{instance="as-many-again"}
        values: 0x59 3590x30
      - series: kvmirror_route_conflicts_total{instance="gap",route="app",decision="source_wins"}
        values: 5x19 _x40 7x30
      - series: process_start_time_seconds{instance="gap"}
        values: 0x19 _x40 0x30
      - series: kvmirror_route_conflicts_total{instance="new",route="held",decision="stopped"}
        values: _x60 5x30
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 59m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 61m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorConflicts",alertstate="firing",instance="new",route="app",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorConflicts",alertstate="firing",instance="found-late",route="app",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorConflicts",alertstate="firing",instance="as-many-again",route="app",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorConflicts",alertstate="firing",instance="gap",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 77m

  - name: old conflicts after a restart, a take-over or a gap in scraping
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x90
      - series: kvmirror_route_conflicts_total{instance="restarted",route="app",decision="source_wins"}
        values: 5x59 0x30
      - series: process_start_time_seconds{instance="restarted"}
        values: 0x59 3590x30
      - series: kvmirror_route_conflicts_total{instance="old-pod",route="app",decision="source_wins"}
        values: 5x59 stale
      - series: process_start_time_seconds{instance="old-pod"}
        values: 0x59 stale
      - series: kvmirror_route_conflicts_total{instance="new-pod",route="app",decision="source_wins"}
        values: _x60 0x30
      - series: process_start_time_seconds{instance="new-pod"}
        values: _x60 3590x30
      - series: kvmirror_route_conflicts_total{instance="gap",route="app",decision="source_wins"}
        values: 5x19 stale _x39 5x30
      - series: process_start_time_seconds{instance="gap"}
        values: 0x19 stale _x39 0x30
    promql_expr_test:
      - expr: last_over_time(ALERTS[70m])
        eval_time: 88m

  # The next round repairs what `ctl verify` has listed for the route `asked`.
  - name: both sides differ
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x30
      - series: kvmirror_route_verify_differences{instance="a",route="app",kind="missing"}
        values: 0x30
      - series: kvmirror_route_verify_differences{instance="a",route="app",kind="changed"}
        values: 0x10 2x10 0x10
      - series: kvmirror_route_verify_differences{instance="a",route="asked",kind="missing"}
        values: 0x2 1 0x27
    promql_expr_test:
      - expr: last_over_time(ALERTS{alertstate="firing"}[12m])
        eval_time: 12m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorDiffers",alertstate="firing",instance="a",route="app",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 25m

  - name: a round is overdue
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x50
      - series: kvmirror_route_verify_overdue{instance="a",route="app"}
        values: 0x9 1x29 0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 24m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 26m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorVerifyOverdue",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 41m

  # A repair after each of the first three hours, and a restart before the third.
  # In the fifth hour, the route needs a person for another reason.
  - name: repairs recur
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x1600
      - series: kvmirror_route_verify_repairs_total{instance="a",route="app"}
        values: 0x59 1x59 2x29 0x29 1x1420
      - series: kvmirror_route_health{instance="a",route="app",level="needs_person"}
        values: 0x239 1x59 0x1300
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 179m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 181m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorRepairs",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 270m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorRepairs",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorUnhealthy",alertstate="firing",instance="a",level="needs_person",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 26h

  - name: a stray server
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x20
      - series: kvmirror_route_stray_servers{instance="a",route="app",side="source"}
        values: 0x20
      - series: kvmirror_route_stray_servers{instance="a",route="app",side="target"}
        values: 1x9 0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorStrayServer",alertstate="firing",instance="a",route="app",severity="critical",side="target"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m

  # The old store is back after 10 minutes, and has rejoined after 20.
  - name: a failover
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x30
      - series: kvmirror_route_phase{instance="a",route="app",phase="cut"}
        values: 1x30
      - series: kvmirror_route_seeded{instance="a",route="app"}
        values: 0x30
      - series: kvmirror_route_lag_seconds{instance="a",route="app"}
        values: 0+60x19 0x10
      - series: kvmirror_route_awaiting_rejoin{instance="a",route="app"}
        values: 1x19 0x10
      - series: kvmirror_route_old_store_back{instance="a",route="app"}
        values: 0x9 1x9 0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorFailedOver",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorFailedOver",alertstate="firing",instance="a",route="app",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorOldStoreBack",alertstate="firing",instance="a",route="app",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 21m

  - name: a client writes to the old store after a cutover
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x30
      - series: kvmirror_route_old_store_changed_keys{instance="a",route="app"}
        values: 0x9 2x9 0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 9m
      - expr: ALERTS{alertstate="firing"}
        eval_time: 12m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorOldStoreChanged",alertstate="firing",instance="a",route="app",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 21m

  - name: the agent itself
    interval: 1m
    input_series:
      - series: kvmirror_build_info{instance="a"}
        values: 1x60
      - series: kvmirror_config_last_reload_successful{instance="a"}
        values: 1 0x9 1x50
      # Little room; then enough for a small state file, not for a large one.
      - series: kvmirror_state_disk_free_bytes{instance="small"}
        values: 200000000x9 1000000000x50
      - series: kvmirror_state_size_bytes{instance="small"}
        values: 1000000x60
      - series: kvmirror_state_disk_free_bytes{instance="large"}
        values: 9000000000x9 1000000000x50
      - series: kvmirror_state_size_bytes{instance="large"}
        values: 2000000000x60
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 8m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorConfigRejected",alertstate="firing",instance="a",severity="warning"}
            value: 1
          - labels: ALERTS{alertname="KvmirrorDiskLow",alertstate="firing",instance="small",severity="critical"}
            value: 1
      - expr: ALERTS{alertstate="firing"}
        eval_time: 30m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorDiskLow",alertstate="firing",instance="large",severity="critical"}
            value: 1

  # a leads until it disappears after 40 minutes. b takes over, and loses the
  # target after 60 minutes. c cannot reach the target at any time.
  - name: a leader and its standbys
    interval: 1m
    input_series:
      - series: kvmirror_build_info{job="k",instance="b"}
        values: 1x70
      - series: kvmirror_route_leader{job="k",instance="a",route="app"}
        values: 1x39 stale
      - series: kvmirror_route_leader{job="k",instance="b",route="app"}
        values: 0x40 1x18 0x10
      - series: kvmirror_route_leader{job="other",instance="z",route="app"}
        values: 1x70
      - series: kvmirror_route_phase{job="k",instance="b",route="app",phase="standby"}
        values: 1x40 0x29
      - series: kvmirror_route_seeded{job="k",instance="b",route="app"}
        values: 0x40 1x18 0x10
      - series: kvmirror_route_leader{job="k",instance="c",route="app"}
        values: 0x70
      - series: kvmirror_route_phase{job="k",instance="c",route="app",phase="backoff"}
        values: 1x70
      - series: kvmirror_route_seeded{job="k",instance="c",route="app"}
        values: 0x70
      - series: kvmirror_route_scanned_keys_total{job="k",instance="c",route="app"}
        values: 0x70
      - series: kvmirror_route_changes_total{job="k",instance="c",route="app",op="put"}
        values: 0x70
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertstate="firing"}[1h])
        eval_time: 61m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 62m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorNoLeader",alertstate="firing",job="k",route="app",severity="critical"}
            value: 1

  # The source of cfg is down for both agents, and that of app only for b.
  - name: an agent that could not run a route
    interval: 1m
    input_series:
      - series: kvmirror_build_info{job="k",instance="a"}
        values: 1x10
      - series: kvmirror_route_fit{job="k",instance="a",route="app"}
        values: 1x10
      - series: kvmirror_route_fit{job="k",instance="b",route="app"}
        values: 0x10
      - series: kvmirror_route_fit{job="k",instance="a",route="cfg"}
        values: 0x10
      - series: kvmirror_route_fit{job="k",instance="b",route="cfg"}
        values: 0x10
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - labels: ALERTS{alertname="KvmirrorUnfit",alertstate="firing",instance="b",job="k",route="app",severity="warning"}
            value: 1
