# Few, and each is worth waking somebody for or looking at the same day. Every alert has a page that begins with the one command to run.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaGroupWithoutLeader
        expr: flotilla_groups_without_leader > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Groups on {{ $labels.instance }} have no leader: their keys can be neither read nor written"
          runbook: docs/runbooks/group-without-leader.md

      - alert: FlotillaGroupStuck
        expr: flotilla_groups_stuck > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Groups on {{ $labels.instance }} have a leader and get nothing done"
          runbook: docs/runbooks/group-stuck.md

      - alert: FlotillaStoreUnreachable
        expr: max by (namespace, job, peer) (flotilla_peer_up) < 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "No store reaches {{ $labels.peer }}: the groups on it have one replica less"
          runbook: docs/runbooks/store-unreachable.md

      - alert: FlotillaAllStoresDown
        # All other alerts need a store that tells. `absent` would be silent while another cluster is well.
        expr: count by (namespace, job) (last_over_time(flotilla_ready[1d])) unless count by (namespace, job) (flotilla_ready)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No store of the cluster answers Prometheus any more"
          runbook: docs/runbooks/all-stores-down.md

      - alert: FlotillaStoreNotReady
        expr: flotilla_ready < 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} runs and does not get ready: no other store should be stopped meanwhile"
          runbook: docs/runbooks/store-not-ready.md

      - alert: FlotillaReplicaQuarantined
        expr: flotilla_replicas_quarantined > 0
        labels: { severity: critical }
        annotations:
          summary: "Data on {{ $labels.instance }} is damaged: a replica there takes part in nothing any more"
          runbook: docs/runbooks/replica-quarantined.md

      - alert: FlotillaDiskAlmostFull
        # Below 512 MiB a store takes no replicas, below 256 MiB no writes.
        expr: flotilla_disk_free_bytes < 2147483648
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B left on its disk, and takes no writes soon"
          runbook: docs/runbooks/disk-almost-full.md

      - alert: FlotillaDiskSlow
        expr: histogram_quantile(0.99, rate(flotilla_log_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} needs {{ $value | humanizeDuration }} for a commit, and all writes wait for it"
          runbook: docs/runbooks/disk-slow.md

      - alert: FlotillaWritesRefused
        # Who asked a follower, or a store without a sound replica, goes elsewhere: that is no refusal to worry about.
        expr: sum by (instance, reason) (rate(flotilla_writes_refused_total{reason!~"not-leader|no-group"}[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sends writers away: {{ $labels.reason }}"
          runbook: docs/runbooks/writes-refused.md

      - alert: FlotillaLeadersUnstable
        # A store that was drained meanwhile has seen the changes of replicas that it has no more.
        expr: increase(flotilla_leader_changes_total[15m]) > 5 * max_over_time(flotilla_replicas[15m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Groups on {{ $labels.instance }} change their leaders again and again"
          runbook: docs/runbooks/leaders-unstable.md

      - alert: FlotillaSnapshotsFail
        # The wait is longer than the window, so that those which one restart breaks off are no alert, however many.
        expr: increase(flotilla_snapshots_failed_total[30m]) > 0
        for: 45m
        labels: { severity: warning }
        annotations:
          summary: "Snapshots from {{ $labels.instance }} fail again and again: a replica stays behind"
          runbook: docs/runbooks/snapshots-fail.md

      - alert: FlotillaMoveStuck
        expr: flotilla_moves_stuck > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Shards on their way to groups that {{ $labels.instance }} leads stand still"
          runbook: docs/runbooks/move-stuck.md

      - alert: FlotillaClockOff
        # Beyond two seconds the time of its stamps is held down, and expiry is no longer on time.
        expr: abs(flotilla_clock_ahead_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the others"
          runbook: docs/runbooks/clock-off.md

      - alert: FlotillaCertificateExpires
        # Two weeks. A store whose certificate has ended reaches no other one.
        expr: flotilla_certificate_left_seconds < 1209600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
          runbook: docs/runbooks/certificate-expires.md
