# Alert rules for Prometheus. Load them with `rule_files` in its configuration.
groups:
  - name: rxraft
    rules:
      - alert: RxraftNodeDown
        expr: up{job="rxraft"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} does not answer: start it'
      - alert: RxraftNoLeader
        expr: rxraft_server_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} knows no leader: a majority must run and reach each other'
      - alert: RxraftSafetyViolation
        expr: rxraft_server_safety_violations_total > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has evidence that writes may be lost: see rxraft status'
      - alert: RxraftManyLeaderChanges
        expr: increase(rxraft_server_leader_changes_seen_total[15m]) > 3
        labels: { severity: warning }
        annotations:
          summary: 'The leader changes often: look for slow disks, pauses, and a bad network'
      - alert: RxraftSlowDisk
        expr: >
          histogram_quantile(0.99, rate(rxraft_disk_wal_fsync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The disk of {{ $labels.instance }} needs over 100 ms for a write'
      - alert: RxraftPauses
        expr: rate(rxraft_event_loop_paused_seconds_total[5m]) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} stands still {{ $value | humanizePercentage }} of the time'
      - alert: RxraftFailedWrites
        expr: >
          rate(rxraft_server_proposals_failed_total[5m])
          > 0.01 * sum without (type)
          (rate(rxraft_server_request_duration_seconds_count{type="write"}[5m]))
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Over 1 % of the writes at {{ $labels.instance }} fail'
      - alert: RxraftBehind
        expr: >
          scalar(max(rxraft_server_commit_index{job="rxraft"}))
          - rxraft_server_applied_index{job="rxraft"} > 10000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} is {{ $value }} log entries behind'
      - alert: RxraftSnapshotFails
        expr: rxraft_snapshot_failing == 1
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} can not write snapshots, so its log grows: see its output'
      - alert: RxraftMemory
        expr: nodejs_heap_size_used_bytes / nodejs_heap_size_limit_bytes > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its heap'
      - alert: RxraftStateNearlyFull
        expr: rxraft_state_usage_ratio >= 0.8
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its state limit'
      - alert: RxraftDiskNearlyFull
        expr: rxraft_warning{kind="disk"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has little disk space left'
      - alert: RxraftCertificate
        expr: rxraft_warning{kind="certificate"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} needs a new certificate: see rxraft status'
      - alert: RxraftAuthorityExpires
        expr: rxraft_warning{kind="authority"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} needs a new authority within 30 days'
      - alert: RxraftRenewalFails
        expr: rxraft_warning{kind="renewal"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} refuses its new certificates or tokens'
      - alert: RxraftFileStopped
        expr: rxraft_warning{kind=~"audit|trace"} == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has stopped its {{ $labels.kind }} file'
      - alert: RxraftApplication
        expr: rxraft_warning{kind="application"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has failed tasks, a long pass or a problem with its data: see rxraft status'
      # Several nodes report the same trigger, and the leader may change.
      - alert: RxraftTriggerMissedChanges
        expr: max without (instance) (rxraft_app_trigger_missed_changes) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The trigger {{ $labels.name }} has missed changes: see rxraft status'
      - alert: RxraftTriggerPassFails
        expr: max without (instance) (rxraft_app_trigger_pass_failing) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The pass of the trigger {{ $labels.name }} fails: the dashboard has the error'
      - alert: RxraftArchiveBehind
        expr: rxraft_archive_behind_seconds > 60
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The archive of {{ $labels.instance }} is {{ $value | humanizeDuration }} behind'
      # With `unless`, it also fires for a node that was down an hour ago.
      - alert: RxraftArchiveGap
        expr: rxraft_archive_gaps > 0 unless rxraft_archive_gaps <= rxraft_archive_gaps offset 1h
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The archive of {{ $labels.instance }} has a new gap: see rxraft verify'
      - alert: RxraftArchiveFails
        expr: rxraft_warning{kind="archive"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has a problem with its archive: see rxraft status'
