# Do not edit: deploy/helm/copy-rules.sh generates this from deploy/prometheus/rules.yml.
groups:
  - name: kvmirror
    rules:
      - alert: KvmirrorAbsent
        expr: absent(kvmirror_build_info)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Prometheus cannot reach any kvmirror agent.
          description: >-
            Nothing is mirrored while no agent is running. Check the service
            (systemctl status kvmirror) or the pod, and read the end of its log.
          runbook: deploy/docs/on-call.md#kvmirrorabsent

      # A deleted Deployment leaves no `up == 0` behind, so these two rules
      # compare with the last day. KvmirrorAbsent covers the loss of all agents.
      - alert: KvmirrorVanished
        expr: >-
          group by (job) (last_over_time(kvmirror_build_info[1d]))
          unless on(job) kvmirror_build_info
          and on() kvmirror_build_info
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: All agents of job {{ $labels.job }} have vanished.
          description: >-
            Their routes are not mirrored. Check the Deployment or the service.
            If you have removed it on purpose, silence this alert for a day.
          runbook: deploy/docs/on-call.md#kvmirrorvanished

      # Several Deployments may share a job. The extra pod of a rolling update
      # does not last 15 minutes, and so is not missed afterwards.
      - alert: KvmirrorVanished
        expr: >-
          count by (job) (kvmirror_build_info)
          < max_over_time(
          min_over_time(count by (job) (kvmirror_build_info)[15m:1m])[1d:5m])
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Job {{ $labels.job }} has fewer agents than before.
          description: >-
            The missing agent's routes are not mirrored, unless a standby agent has
            taken over. Check the Deployments or services. If you have removed
            it on purpose, silence this alert for a day.
          runbook: deploy/docs/on-call.md#kvmirrorvanished

      # The agents that run a route with `ha` must have the same job label.
      - alert: KvmirrorNoLeader
        expr: max by (job, route) (kvmirror_route_leader) == 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: No agent leads route {{ $labels.route }}.
          description: >-
            Either no agent can get the route's lock in the target, and nothing
            is mirrored, or Prometheus cannot reach the leader. kvmirror status
            shows the error, or names the leader.
          runbook: deploy/docs/on-call.md#kvmirrornoleader

      # A source that is down for all agents has other alerts.
      - alert: KvmirrorUnfit
        expr: >-
          kvmirror_route_fit == 0
          and on(job, route) max by (job, route) (kvmirror_route_fit) == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Agent {{ $labels.instance }} could not run route {{ $labels.route }}.
          description: >-
            It cannot read the source or write its state file, or it has other
            stores than the leader. kvmirror status at that agent shows why.
          runbook: deploy/docs/on-call.md#kvmirrorunfit

      # Paused routes lag on purpose. Held and failed routes have their own
      # alerts.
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
            Check the route's last error with kvmirror status. Usually a store
            is not responding, or the source is changing faster than the target
            accepts writes.
          runbook: deploy/docs/on-call.md#kvmirrorbehind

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
            Check the route's last error with kvmirror status. Usually a store
            is not responding, or the source is changing faster than the target
            accepts writes.
          runbook: deploy/docs/on-call.md#kvmirrorbehind

      # A route that a conflict has stopped leaves the held phase each time it
      # checks again. keep_firing_for keeps the alert from flapping.
      - alert: KvmirrorHeld
        expr: kvmirror_route_phase{phase="held"} == 1
        for: 1m
        keep_firing_for: 10m
        labels:
          severity: critical
        annotations:
          summary: Route {{ $labels.route }} is waiting for your decision.
          description: >-
            Either many keys are missing from the source and their deletes need
            your approval, or the route has stopped because of a conflict or
            because the target may have newer data. kvmirror status shows the
            cause and the remedies.
          runbook: deploy/docs/on-call.md#kvmirrorheld

      - alert: KvmirrorFailed
        expr: kvmirror_route_phase{phase="failed"} == 1
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: Route {{ $labels.route }} has failed.
          description: >-
            The error will not clear by itself. For example, credentials were
            rejected or the state file was removed. kvmirror status shows the
            error.
          runbook: deploy/docs/on-call.md#kvmirrorfailed

      - alert: KvmirrorMassDelete
        expr: increase(kvmirror_route_mass_deletes_total[30m]) > 0
        labels:
          severity: critical
        annotations:
          summary: Route {{ $labels.route }} has lost more than half of its keys.
          description: >-
            They were deleted at the source within ten minutes, and the target
            has followed, unless the route has `delete: never`. If that was a
            mistake, see deploy/docs/getting-keys-back.md.
          runbook: deploy/docs/on-call.md#kvmirrormassdelete

      - alert: KvmirrorRollback
        expr: >-
          kvmirror_route_rollback_timestamp_seconds > 0
          and time() - kvmirror_route_rollback_timestamp_seconds < 3600
        labels:
          severity: critical
        annotations:
          summary: The source of route {{ $labels.route }} went back or was replaced.
          description: >-
            The target had other values, which were saved and replaced. To see
            the command that brings them back, run kvmirror status
            {{ $labels.route }} -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirrorrollback

      - alert: KvmirrorPaused
        expr: kvmirror_route_phase{phase="paused"} == 1
        for: 2h
        labels:
          severity: warning
        annotations:
          summary: Route {{ $labels.route }} has been paused for two hours.
          description: >-
            Its target is out of date. To continue, run kvmirror ctl resume
            {{ $labels.route }} -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirrorpaused

      - alert: KvmirrorStrayServer
        expr: kvmirror_route_stray_servers > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            The servers of the {{ $labels.side }} of route {{ $labels.route }}
            are not one store.
          description: >-
            Applications that reach the stray server see other data. To see
            which it is, run kvmirror status {{ $labels.route }}
            -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirrorstrayserver

      # For the causes that no other alert of the route reports.
      # KvmirrorRepairs can last a day, so it must not hide this alert.
      - alert: KvmirrorUnhealthy
        expr: >-
          kvmirror_route_health{level="needs_person"} == 1
          unless on(instance, route)
          ALERTS{alertstate="firing",alertname!~"KvmirrorUnhealthy|KvmirrorRepairs"}
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: Route {{ $labels.route }} needs attention.
          description: >-
            To see why, run kvmirror status {{ $labels.route }}
            -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirrorunhealthy

      - alert: KvmirrorFailedOver
        expr: kvmirror_route_awaiting_rejoin == 1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: Route {{ $labels.route }} has failed over and has no mirror.
          description: >-
            Changes at the new primary are not copied anywhere. To see how to
            mirror again, or to end a rehearsal, run kvmirror status
            {{ $labels.route }} -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirrorfailedover

      - alert: KvmirrorOldStoreBack
        expr: kvmirror_route_old_store_back == 1
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            The old store of route {{ $labels.route }} is back after a failover.
          description: >-
            Both stores accept writes, and nothing is mirrored. Find out which
            one the applications use. To see the remedies, run kvmirror status
            {{ $labels.route }} -c /etc/kvmirror/kvmirror.yaml
          runbook: deploy/docs/on-call.md#kvmirroroldstoreback

      - alert: KvmirrorOldStoreChanged
        expr: kvmirror_route_old_store_changed_keys > 0
        for: 1m
        labels:
          severity: critical
        annotations:
          summary: >-
            A client has written to the old store of route {{ $labels.route }}
            since the cutover.
          description: >-
            The new store lacks the changes of {{ $value }} keys. kvmirror
            status names them. Find the client and move it to the new store.
          runbook: deploy/docs/on-call.md#kvmirroroldstorechanged

      # A route in the phase "starting" may be queued behind other copies.
      - alert: KvmirrorFirstCopyStuck
        expr: >-
          kvmirror_route_seeded == 0
          and increase(kvmirror_route_scanned_keys_total[15m]) == 0
          and sum without (op) (increase(kvmirror_route_changes_total[15m])) == 0
          and ignoring(phase)
          kvmirror_route_phase{phase=~"reconciling|backoff"} == 1
          unless kvmirror_route_leader == 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The first copy of route {{ $labels.route }} is stuck.
          description: >-
            No key has been read or written for 30 minutes. Check the last error
            with kvmirror status, and check the servers of both stores.
          runbook: deploy/docs/on-call.md#kvmirrorfirstcopystuck

      - alert: KvmirrorQuarantine
        expr: sum without (reason) (kvmirror_route_quarantined_keys) > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: >-
            Route {{ $labels.route }} has quarantined keys ({{ $value }}).
          description: >-
            The target cannot store these keys, or rejects them. kvmirror status
            --list quarantine shows the reasons. Fix the cause, or exclude the
            keys.
          runbook: deploy/docs/on-call.md#kvmirrorquarantine

      # A conflict that stops the route fires KvmirrorHeld instead.
      # increase() misses what happened before a scrape, as in a first copy. The
      # counter starts at 0 with the process, so it also counts if the process
      # is new, or if its value is: in a new series, or after a gap in scraping.
      - alert: KvmirrorConflicts
        expr: >-
          sum without (decision) (
          increase(kvmirror_route_conflicts_total{decision!="stopped"}[15m]) > 0
          or (kvmirror_route_conflicts_total{decision!="stopped"}
          and ignoring(route, decision) (time() - process_start_time_seconds < 900))
          or (kvmirror_route_conflicts_total{decision!="stopped"}
          unless kvmirror_route_conflicts_total
          == last_over_time(kvmirror_route_conflicts_total[1d] offset 15m))
          ) > 0
        labels:
          severity: warning
        annotations:
          summary: Route {{ $labels.route }} has conflicts.
          description: >-
            Both sides changed the same key, and one value was discarded.
            kvmirror status --list conflicts lists the keys. Find out which
            client writes to the target.
          runbook: deploy/docs/on-call.md#kvmirrorconflicts

      # `ctl verify` also lists keys that the next round repairs.
      - alert: KvmirrorDiffers
        expr: sum without (kind) (kvmirror_route_verify_differences) > 0
        for: 2m
        labels:
          severity: critical
        annotations:
          summary: >-
            Route {{ $labels.route }} has keys that differ ({{ $value }}).
          description: >-
            The target has newer values, or repairs of these keys did not last.
            kvmirror status shows how to list them, and how to make either store
            win.
          runbook: deploy/docs/on-call.md#kvmirrordiffers

      - alert: KvmirrorVerifyOverdue
        expr: kvmirror_route_verify_overdue == 1
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: The comparison of route {{ $labels.route }} is overdue.
          description: >-
            A loss at the target can go unnoticed until the route has compared
            both stores. The agent's log reports any failure.
          runbook: deploy/docs/on-call.md#kvmirrorverifyoverdue

      # increase() extrapolates, so its result is not a whole number.
      - alert: KvmirrorRepairs
        expr: round(increase(kvmirror_route_verify_repairs_total[1d])) >= 3
        labels:
          severity: warning
        annotations:
          summary: >-
            Route {{ $labels.route }} has repaired keys {{ $value }} times in a
            day.
          description: >-
            Another client probably keeps deleting keys at the target. The
            agent's log says what each repair has found.
          runbook: deploy/docs/on-call.md#kvmirrorrepairs

      - alert: KvmirrorConfigRejected
        expr: kvmirror_config_last_reload_successful == 0
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: >-
            Agent {{ $labels.instance }} has rejected its configuration file.
          description: >-
            The agent is running with its previous configuration and would not
            start with the current file. kvmirror status shows the error.
          runbook: deploy/docs/on-call.md#kvmirrorconfigrejected

      # An agent stops mirroring when it cannot write its state file.
      - alert: KvmirrorDiskLow
        expr: >-
          kvmirror_state_disk_free_bytes
          < clamp_min(kvmirror_state_size_bytes, 256 * 1024 * 1024)
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: >-
            Agent {{ $labels.instance }} has only {{ $value | humanize1024 }}B
            of disk space left.
          description: >-
            Mirroring stops when the disk is full. Free some space on the disk
            that holds the state file.
          runbook: deploy/docs/on-call.md#kvmirrordisklow
