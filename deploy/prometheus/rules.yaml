# Every alert needs action the same day or sooner, and links to a runbook.
groups:
  - name: flotilla
    rules:
      - alert: FlotillaGroupWithoutLeader
        expr: flotilla_groups_without_leader > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Groups on {{ $labels.instance }} have no leader: their keys are unavailable"
          runbook: docs/runbooks/alerts.md#flotillagroupwithoutleader

      - alert: FlotillaGroupStuck
        expr: flotilla_groups_stuck > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "Groups on {{ $labels.instance }} have a leader but make no progress"
          runbook: docs/runbooks/alerts.md#flotillagroupstuck

      - alert: FlotillaStoreUnreachable
        expr: max by (namespace, job, peer) (flotilla_peer_up) < 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.peer }} is unreachable from all peers: its groups have reduced redundancy"
          runbook: docs/runbooks/alerts.md#flotillastoreunreachable

      - alert: FlotillaAllStoresDown
        # The other alerts need a live store. `absent` would not fire while another cluster is up.
        expr: count by (namespace, job) (last_over_time(flotilla_ready[1d])) unless count by (namespace, job) (flotilla_ready)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any store of the cluster"
          runbook: docs/runbooks/alerts.md#flotillaallstoresdown

      - alert: FlotillaStoreNotReady
        expr: flotilla_ready < 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running but not ready: do not stop another store"
          runbook: docs/runbooks/alerts.md#flotillastorenotready

      - alert: FlotillaReplicaQuarantined
        expr: flotilla_replicas_quarantined > 0
        labels: { severity: critical }
        annotations:
          summary: "Data on {{ $labels.instance }} is corrupt: a replica is quarantined"
          runbook: docs/runbooks/alerts.md#flotillareplicaquarantined

      - alert: FlotillaTooFewReplicas
        # Every store reports the groups of the whole cluster.
        expr: max by (namespace, job) (flotilla_groups_under_replicated) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Groups have fewer than three replicas, and survive no failure"
          runbook: docs/runbooks/alerts.md#flotillatoofewreplicas

      - alert: FlotillaForeignCluster
        expr: flotilla_findings{kind="foreign-cluster"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} is in contact with another cluster: clients may see different data"
          runbook: docs/runbooks/alerts.md#flotillaforeigncluster

      - alert: FlotillaCommitDiscarded
        expr: flotilla_findings{kind="commit-discarded"} > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} discarded a commit that may have held the only copy of a write"
          runbook: docs/runbooks/alerts.md#flotillacommitdiscarded

      - alert: FlotillaStoreFinding
        expr: flotilla_findings{kind!~"foreign-cluster|commit-discarded"} > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a lasting problem ({{ $labels.kind }})"
          runbook: docs/runbooks/alerts.md#flotillastorefinding

      - alert: FlotillaStoreMisbehaved
        # Every store reports the proofs of the whole cluster.
        expr: max by (namespace, job) (flotilla_evidence_proofs) > 0
        labels: { severity: critical }
        annotations:
          summary: "There is a proof that a store has signed conflicting statements"
          runbook: docs/runbooks/alerts.md#flotillastoremisbehaved

      - alert: FlotillaStoreSuspected
        # A store that is catching up can be suspected for a short time.
        expr: flotilla_evidence_suspicions > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} suspects another store of misbehaving"
          runbook: docs/runbooks/alerts.md#flotillastoresuspected

      - alert: FlotillaDiskAlmostFull
        # A store rejects new replicas below 512 MiB and writes below 256 MiB.
        expr: flotilla_disk_free_bytes < 2147483648
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanize1024 }}B of disk space left and will soon reject writes"
          runbook: docs/runbooks/alerts.md#flotilladiskalmostfull

      - alert: FlotillaDiskSlow
        expr: histogram_quantile(0.99, rate(flotilla_log_sync_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Log commits on {{ $labels.instance }} take {{ $value | humanizeDuration }}, which delays writes whenever a quorum needs this store"
          runbook: docs/runbooks/alerts.md#flotilladiskslow

      - alert: FlotillaStateJobsFail
        # `for` exceeds the window, so a short fault never fires.
        expr: sum by (namespace, job, instance) (increase(flotilla_state_job_failures_total[3m])) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Flushes or merges on {{ $labels.instance }} keep failing: its writes will stall"
          runbook: docs/runbooks/alerts.md#flotillastatejobsfail

      - alert: FlotillaWritesRefused
        # Excludes routine redirects from followers and from stores without a usable replica.
        expr: sum by (namespace, job, instance, reason) (rate(flotilla_writes_refused_total{reason!~"not-leader|no-group|rate-limit"}[5m])) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes: {{ $labels.reason }}"
          runbook: docs/runbooks/alerts.md#flotillawritesrefused

      - alert: FlotillaLeadersUnstable
        # Uses the peak replica count, because a drained store has counted changes of replicas it no longer holds.
        expr: increase(flotilla_leader_changes_total[15m]) > 5 * max_over_time(flotilla_replicas[15m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Groups on {{ $labels.instance }} are changing leaders frequently"
          runbook: docs/runbooks/alerts.md#flotillaleadersunstable

      - alert: FlotillaSnapshotsFail
        # `for` exceeds the window, so the failures caused by a single restart never fire.
        expr: increase(flotilla_snapshots_failed_total[30m]) > 0
        for: 45m
        labels: { severity: warning }
        annotations:
          summary: "Snapshots from {{ $labels.instance }} keep failing: a replica cannot catch up"
          runbook: docs/runbooks/alerts.md#flotillasnapshotsfail

      - alert: FlotillaMoveStuck
        expr: flotilla_moves_stuck > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Shard moves into groups led by {{ $labels.instance }} are stalled"
          runbook: docs/runbooks/alerts.md#flotillamovestuck

      - alert: FlotillaClockOff
        # Beyond two seconds, the store's timestamps are capped and TTL expiry becomes inaccurate.
        expr: abs(flotilla_clock_ahead_seconds) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} is {{ $value | humanizeDuration }} off the cluster median"
          runbook: docs/runbooks/alerts.md#flotillaclockoff

      - alert: FlotillaCertificateExpires
        # Two weeks. A store with an expired certificate cannot connect to its peers.
        expr: flotilla_certificate_left_seconds < 1209600
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          runbook: docs/runbooks/alerts.md#flotillacertificateexpires

      - alert: FlotillaNeverBackedUp
        # A store that has just joined may not know of the last backup yet.
        expr: min by (namespace, job) (flotilla_backup_never_completed) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The cluster has never been backed up"
          runbook: docs/runbooks/alerts.md#flotillaneverbackedup

      - alert: FlotillaBackupTooOld
        # 26 hours, for daily backups. The metric is absent in a cluster that has never been backed up.
        # An archiver takes no backups of an idle cluster. It has an hour to take one after the journals change.
        expr: >-
          time() - max by (namespace, job) (flotilla_backup_last_success_timestamp_seconds) > 93600
          unless (time() - max by (namespace, job) (flotilla_backup_last_point_timestamp_seconds) < 93600
          unless max by (namespace, job) (changes(flotilla_backup_journal_bytes[1h] offset 1h)) > 0)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The last backup of the cluster is {{ $value | humanizeDuration }} old"
          runbook: docs/runbooks/alerts.md#flotillabackuptooold

      - alert: FlotillaRestorePointTooOld
        # The metric is absent before the first point, and after `flotilla backup unfollow`.
        expr: time() - max by (namespace, job) (flotilla_backup_last_point_timestamp_seconds) > 120
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "The last restore point of the cluster is {{ $value | humanizeDuration }} old"
          runbook: docs/runbooks/alerts.md#flotillarestorepointtooold

      - alert: FlotillaStandbyNotFollowing
        # Without the store and the state, so that a change of either does not restart the wait.
        expr: max by (namespace, job) (flotilla_standby_state{state!="following"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The cluster is a standby that does not follow its primary, or is demoted"
          runbook: docs/runbooks/alerts.md#flotillastandbynotfollowing

      - alert: FlotillaObjectStoreFails
        # `for` exceeds the window, so a short outage never fires.
        expr: increase(flotilla_tier_failed_requests_total[3m]) > 0.1 * increase(flotilla_tier_requests_total[3m])
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "Requests from {{ $labels.instance }} to the object store keep failing: cold values are unavailable"
          runbook: docs/runbooks/alerts.md#flotillaobjectstorefails

      - alert: FlotillaColdValueLost
        expr: increase(flotilla_tier_corrupt_reads_total[1h]) > 0 or flotilla_tier_missing_objects > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} found a cold value missing or corrupt in the object store"
          runbook: docs/runbooks/alerts.md#flotillacoldvaluelost

      - alert: FlotillaTierDeletionSuspended
        expr: flotilla_tier_deletion_suspended > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} deletes no objects, because a copy of the cluster may need them"
          runbook: docs/runbooks/alerts.md#flotillatierdeletionsuspended

      - alert: FlotillaQueueStalled
        # The window covers a change of the leader that reports the queue.
        expr: max by (namespace, job) (max_over_time(flotilla_queues_oldest_due_seconds[2m])) > 600
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: "A job of a work queue has been due for more than ten minutes"
          runbook: docs/runbooks/alerts.md#flotillaqueuestalled

      - alert: FlotillaTooManyQueues
        expr: max by (namespace, job) (max_over_time(flotilla_queues_truncated[2m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "A group has more work queues than it monitors"
          runbook: docs/runbooks/alerts.md#flotillatoomanyqueues

      - alert: FlotillaGatewayNotReady
        expr: flotilla_gateway_ready < 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The gateway {{ $labels.instance }} gets no answer from the stores"
          runbook: docs/runbooks/alerts.md#flotillagatewaynotready

      - alert: FlotillaAllGatewaysDown
        expr: count by (namespace, job) (last_over_time(flotilla_gateway_ready[1d])) unless count by (namespace, job) (flotilla_gateway_ready)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Prometheus cannot scrape any gateway of the cluster"
          runbook: docs/runbooks/alerts.md#flotillaallgatewaysdown

      - alert: FlotillaGatewayRequestsFail
        # `for` exceeds the window, so a failover never fires.
        expr: increase(flotilla_gateway_failures_total[3m]) > 0.05 * increase(flotilla_gateway_requests_total[3m])
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "More than 5% of the {{ $labels.protocol }} requests to the gateway {{ $labels.instance }} fail"
          runbook: docs/runbooks/alerts.md#flotillagatewayrequestsfail
