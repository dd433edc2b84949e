# Alerts for kvmirror: each says that a person has to do something. What that is
# stands in deploy/docs/monitoring.md, under the alert's name.
#
# Prometheus reads this file when prometheus.yml names it under `rule_files`.
groups:
  - name: kvmirror
    rules:
      - alert: KvmirrorAbsent
        expr: absent(kvmirror_build_info)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: No kvmirror agent answers Prometheus.
          description: >-
            Nothing is mirrored if no agent runs. Look whether the service runs
            (systemctl status kvmirror, or the pod), and at the end of its log.
          runbook: deploy/docs/monitoring.md#kvmirrorabsent

      # A route that a person has paused, or that another alert speaks of, is no
      # news here.
      - alert: KvmirrorBehind
        expr: >-
          kvmirror_route_lag_seconds > 60
          and kvmirror_route_seeded == 1
          unless ignoring(phase)
          kvmirror_route_phase{phase=~"paused|held|failed"} == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Route {{ $labels.route }} is {{ $value | humanizeDuration }} behind
            its source.
          description: >-
            See the route's last error: kvmirror status. Most often a store does
            not answer, or the target takes less than the source changes.
          runbook: deploy/docs/monitoring.md#kvmirrorbehind

      - alert: KvmirrorBehind
        expr: >-
          kvmirror_route_lag_seconds > 600
          and kvmirror_route_seeded == 1
          unless ignoring(phase)
          kvmirror_route_phase{phase=~"paused|held|failed"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            Route {{ $labels.route }} is {{ $value | humanizeDuration }} behind
            its source.
          description: >-
            See the route's last error: kvmirror status. Most often a store does
            not answer, or the target takes less than the source changes.
          runbook: deploy/docs/monitoring.md#kvmirrorbehind

      # A route that a conflict has stopped compares both stores again now and
      # then, and is not held meanwhile: the same alert must not ring twice.
      - alert: KvmirrorHeld
        expr: kvmirror_route_phase{phase="held"} == 1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: Route {{ $labels.route }} waits for your decision.
          description: >-
            Many keys are missing at the source, and kvmirror does not delete
            them at the target before you say so. Or a conflict has stopped the
            route. kvmirror status says which, and what to type.
          runbook: deploy/docs/monitoring.md#kvmirrorheld

      - alert: KvmirrorFailed
        expr: kvmirror_route_phase{phase="failed"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Route {{ $labels.route }} has failed.
          description: >-
            The cause does not pass by itself: credentials are refused, say, or
            the state file was removed. kvmirror status names it.
          runbook: deploy/docs/monitoring.md#kvmirrorfailed

      # A route in the phase "starting" may wait until others are copied.
      - alert: KvmirrorFirstCopyStuck
        expr: >-
          kvmirror_route_seeded == 0
          and increase(kvmirror_route_scanned_keys_total[15m]) == 0
          and sum without (op) (increase(kvmirror_route_changes_total[15m])) == 0
          and ignoring(phase)
          kvmirror_route_phase{phase=~"reconciling|backoff"} == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The first copy of route {{ $labels.route }} stands still.
          description: >-
            No key was read or written for half an hour. kvmirror status shows
            the last error; look at the servers of both stores.
          runbook: deploy/docs/monitoring.md#kvmirrorfirstcopystuck

      - alert: KvmirrorQuarantine
        expr: sum without (reason) (kvmirror_route_quarantined_keys) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            {{ $value }} keys of route {{ $labels.route }} are not mirrored.
          description: >-
            The target cannot hold them, or refuses them. kvmirror status
            --list quarantine names each with its reason. Mend that, or leave
            them out with exclude.
          runbook: deploy/docs/monitoring.md#kvmirrorquarantine

      # A conflict that stops the route is KvmirrorHeld.
      - alert: KvmirrorConflicts
        expr: >-
          sum without (decision)
          (increase(kvmirror_route_conflicts_total{decision!="stopped"}[15m])) > 0
        labels:
          severity: warning
        annotations:
          summary: Somebody else writes keys of route {{ $labels.route }}.
          description: >-
            Both sides have changed the same keys, and one value was dropped.
            kvmirror status --list conflicts names the keys. Find out who
            writes at the target.
          runbook: deploy/docs/monitoring.md#kvmirrorconflicts

      - alert: KvmirrorDiffers
        expr: sum without (kind) (kvmirror_route_verify_differences) > 0
        labels:
          severity: critical
        annotations:
          summary: >-
            {{ $value }} keys of route {{ $labels.route }} differ at the target.
          description: >-
            Somebody has changed them there, or a store has lost them.
            kvmirror status --list differences names them, and kvmirror ctl
            reconcile puts them right.
          runbook: deploy/docs/monitoring.md#kvmirrordiffers

      # The time of the last one is 0 until the first has ended.
      - alert: KvmirrorDiffers
        expr: >-
          time() - kvmirror_route_verify_last_success_timestamp_seconds
          > 3 * (kvmirror_route_verify_interval_seconds > 0)
          and kvmirror_route_verify_last_success_timestamp_seconds > 0
        labels:
          severity: warning
        annotations:
          summary: Nobody knows whether route {{ $labels.route }} differs.
          description: >-
            Its stores should be compared regularly (verify), and have not been
            for {{ $value | humanizeDuration }}. kvmirror status says how far
            the comparison is, and the agent's log why it fails.
          runbook: deploy/docs/monitoring.md#kvmirrordiffers

      - alert: KvmirrorConfigRejected
        expr: kvmirror_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            The agent {{ $labels.instance }} has refused its configuration file.
          description: >-
            It goes on with the old one, and would not start with the new one.
            kvmirror check -c FILE names the mistake.
          runbook: deploy/docs/monitoring.md#kvmirrorconfigrejected

      # Without room for its state file an agent stops mirroring.
      - alert: KvmirrorDiskLow
        expr: >-
          kvmirror_state_disk_free_bytes
          < clamp_min(kvmirror_state_size_bytes, 256 * 1024 * 1024)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            The disk of the agent {{ $labels.instance }} has only
            {{ $value | humanize1024 }}B left.
          description: >-
            When it is full, nothing is mirrored. Make room where the state file
            is.
          runbook: deploy/docs/monitoring.md#kvmirrordisklow
