# Run with `promtool test rules deploy/prometheus/rules.test.yaml`. Covers the alerts with range queries; simple
# thresholds are tested without Prometheus.
rule_files: [rules.yaml]
evaluation_interval: 1m
tests:
  - name: a disk that needs half a second for one commit in ten is slow, and one that needs a tenth is not
    interval: 1m
    input_series:
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s1", le="0.1"}', values: 0+90x40 }
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s1", le="0.5"}', values: 0+100x40 }
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s1", le="+Inf"}', values: 0+100x40 }
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s2", le="0.1"}', values: 0+100x40 }
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s2", le="0.5"}', values: 0+100x40 }
      - { series: 'flotilla_log_sync_seconds_bucket{instance="s2", le="+Inf"}', values: 0+100x40 }
    alert_rule_test:
      - { eval_time: 5m, alertname: FlotillaDiskSlow, exp_alerts: [] }
      - eval_time: 20m
        alertname: FlotillaDiskSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: s1 }
            exp_annotations:
              summary: Log commits on s1 take 460ms, which delays writes whenever a quorum needs this store
              runbook: docs/runbooks/alerts.md#flotilladiskslow

  - name: flushes that keep failing are an alert, and a short fault is none
    interval: 1m
    input_series:
      - { series: 'flotilla_state_job_failures_total{instance="s1", kind="flush"}', values: 0+60x20 }
      - { series: 'flotilla_state_job_failures_total{instance="s2", kind="merge"}', values: 0 0 0 30x17 }
    alert_rule_test:
      - eval_time: 8m
        alertname: FlotillaStateJobsFail
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1 }
            exp_annotations:
              summary: "Flushes or merges on s1 keep failing: its writes will stall"
              runbook: docs/runbooks/alerts.md#flotillastatejobsfail

  - name: writers that are sent away are an alert, unless a follower sends them to the leader
    interval: 1m
    input_series:
      - {
          series: 'flotilla_writes_refused_total{namespace="a", instance="s1", reason="disk-full"}',
          values: 0+120x20,
        }
      - {
          series: 'flotilla_writes_refused_total{namespace="b", instance="s1", reason="disk-full"}',
          values: 0+6x20,
        }
      - { series: 'flotilla_writes_refused_total{instance="s2", reason="not-leader"}', values: 0+6000x20 }
      - { series: 'flotilla_writes_refused_total{instance="s3", reason="disk-full"}', values: 0+6x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: FlotillaWritesRefused
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, instance: s1, reason: disk-full }
            exp_annotations:
              summary: "s1 is rejecting writes: disk-full"
              runbook: docs/runbooks/alerts.md#flotillawritesrefused

  - name: four new leaders a minute for three replicas are an alert, and one in ten minutes is none
    interval: 1m
    input_series:
      - { series: 'flotilla_leader_changes_total{instance="s1"}', values: 0+4x40 }
      - { series: 'flotilla_replicas{instance="s1"}', values: 3x40 }
      - { series: 'flotilla_leader_changes_total{instance="s2"}', values: 0+0.1x40 }
      - { series: 'flotilla_replicas{instance="s2"}', values: 3x40 }
    alert_rule_test:
      - eval_time: 30m
        alertname: FlotillaLeadersUnstable
        exp_alerts:
          - exp_labels: { severity: warning, instance: s1 }
            exp_annotations:
              summary: Groups on s1 are changing leaders frequently
              runbook: docs/runbooks/alerts.md#flotillaleadersunstable

  - name: a store that handed over its leaders and was drained is no alert
    interval: 1m
    input_series:
      - { series: 'flotilla_leader_changes_total{instance="s1"}', values: 0x20 3x20 }
      - { series: 'flotilla_replicas{instance="s1"}', values: 3x21 0x19 }
    alert_rule_test:
      - { eval_time: 30m, alertname: FlotillaLeadersUnstable, exp_alerts: [] }

  - name: a cluster whose stores are all gone is an alert, beside one that has a store left
    interval: 1m
    input_series:
      - { series: 'flotilla_ready{namespace="a", instance="s1"}', values: 1x10 stale }
      - { series: 'flotilla_ready{namespace="a", instance="s2"}', values: 1x10 stale }
      - { series: 'flotilla_ready{namespace="b", instance="s1"}', values: 1x10 stale }
      - { series: 'flotilla_ready{namespace="b", instance="s2"}', values: 0x20 }
    alert_rule_test:
      - { eval_time: 10m, alertname: FlotillaAllStoresDown, exp_alerts: [] }
      - eval_time: 13m
        alertname: FlotillaAllStoresDown
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a }
            exp_annotations:
              summary: Prometheus cannot scrape any store of the cluster
              runbook: docs/runbooks/alerts.md#flotillaallstoresdown

  - name: a snapshot that fails every twenty minutes is an alert, and ten that fail together are none
    interval: 1m
    input_series:
      - { series: 'flotilla_snapshots_failed_total{instance="s1"}', values: 0x9 1x19 2x19 3x19 }
      - { series: 'flotilla_snapshots_failed_total{instance="s2"}', values: 0x9 10x59 }
    alert_rule_test:
      - { eval_time: 35m, alertname: FlotillaSnapshotsFail, exp_alerts: [] }
      - eval_time: 60m
        alertname: FlotillaSnapshotsFail
        exp_alerts:
          - exp_labels: { severity: warning, instance: s1 }
            exp_annotations:
              summary: "Snapshots from s1 keep failing: a replica cannot catch up"
              runbook: docs/runbooks/alerts.md#flotillasnapshotsfail

  - name: an hour without a first backup is an alert, unless a store knows of one
    interval: 1m
    input_series:
      - series: 'flotilla_backup_never_completed{namespace="restored", instance="s1"}'
        values: 0x9 1x70 0x10
      - series: 'flotilla_backup_never_completed{namespace="b", instance="s1"}'
        values: 0x90
      - series: 'flotilla_backup_never_completed{namespace="b", instance="s2"}'
        values: 1x90
    alert_rule_test:
      - { eval_time: 65m, alertname: FlotillaNeverBackedUp, exp_alerts: [] }
      - eval_time: 75m
        alertname: FlotillaNeverBackedUp
        exp_alerts:
          - exp_labels: { severity: warning, namespace: restored }
            exp_annotations:
              summary: The cluster has never been backed up
              runbook: docs/runbooks/alerts.md#flotillaneverbackedup
      - { eval_time: 85m, alertname: FlotillaNeverBackedUp, exp_alerts: [] }

  - name: a backup older than 26 hours is an alert, unless a store knows of a later one
    interval: 1m
    input_series:
      - {
          series: 'flotilla_backup_last_success_timestamp_seconds{namespace="a", instance="s1"}',
          values: -93000+0x20,
        }
      - {
          series: 'flotilla_backup_last_success_timestamp_seconds{namespace="b", instance="s1"}',
          values: -93000+0x20,
        }
      - {
          series: 'flotilla_backup_last_success_timestamp_seconds{namespace="b", instance="s2"}',
          values: 0x20,
        }
    alert_rule_test:
      - { eval_time: 10m, alertname: FlotillaBackupTooOld, exp_alerts: [] }
      - eval_time: 20m
        alertname: FlotillaBackupTooOld
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: The last backup of the cluster is 1d 2h 10m 0s old
              runbook: docs/runbooks/alerts.md#flotillabackuptooold

  - name: restore points do not stand in for the backup of a cluster that is written to
    interval: 1m
    input_series:
      - series: 'flotilla_backup_last_point_timestamp_seconds{namespace="a", instance="s1"}'
        values: 0+60x70
      - series: 'flotilla_backup_journal_bytes{namespace="a", instance="s1"}'
        values: 0+10x70
      - series: 'flotilla_backup_last_success_timestamp_seconds{namespace="a", instance="s1"}'
        values: -99000+0x70
    alert_rule_test:
      - { eval_time: 50m, alertname: FlotillaBackupTooOld, exp_alerts: [] }
      - eval_time: 70m
        alertname: FlotillaBackupTooOld
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: The last backup of the cluster is 1d 4h 40m 0s old
              runbook: docs/runbooks/alerts.md#flotillabackuptooold

  - name: an old restore point is an alert, and a current one stands in for a backup
    interval: 1m
    input_series:
      - series: 'flotilla_backup_last_point_timestamp_seconds{namespace="a", instance="s1"}'
        values: 0x20
      - series: 'flotilla_backup_last_point_timestamp_seconds{namespace="b", instance="s1"}'
        values: 0x20
      - series: 'flotilla_backup_last_point_timestamp_seconds{namespace="b", instance="s2"}'
        values: 0+60x20
      - series: 'flotilla_backup_last_success_timestamp_seconds{namespace="b", instance="s2"}'
        values: -99000+0x20
    alert_rule_test:
      - { eval_time: 4m, alertname: FlotillaRestorePointTooOld, exp_alerts: [] }
      - { eval_time: 20m, alertname: FlotillaBackupTooOld, exp_alerts: [] }
      - eval_time: 10m
        alertname: FlotillaRestorePointTooOld
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: The last restore point of the cluster is 10m 0s old
              runbook: docs/runbooks/alerts.md#flotillarestorepointtooold

  - name: a standby that does not follow is an alert, although its state and its leader change
    interval: 1m
    input_series:
      - { series: 'flotilla_standby_state{namespace="a", instance="s1", state="stopped"}', values: 1x2 stale }
      - {
          series: 'flotilla_standby_state{namespace="a", instance="s2", state="no-follower"}',
          values: _x3 1x9,
        }
      - { series: 'flotilla_standby_state{namespace="b", instance="s1", state="following"}', values: 1x12 }
    alert_rule_test:
      - { eval_time: 4m, alertname: FlotillaStandbyNotFollowing, exp_alerts: [] }
      - eval_time: 6m
        alertname: FlotillaStandbyNotFollowing
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: The cluster is a standby that does not follow its primary, or is demoted
              runbook: docs/runbooks/alerts.md#flotillastandbynotfollowing

  - name: an outage of the object store is an alert, and rare failures or a short outage are none
    interval: 1m
    input_series:
      - { series: 'flotilla_tier_requests_total{instance="s1"}', values: 0+100x20 }
      - { series: 'flotilla_tier_failed_requests_total{instance="s1"}', values: 0+100x20 }
      - { series: 'flotilla_tier_requests_total{instance="s2"}', values: 0+100x20 }
      - { series: 'flotilla_tier_failed_requests_total{instance="s2"}', values: 0+1x20 }
      - { series: 'flotilla_tier_requests_total{instance="s3"}', values: 0+100x20 }
      - { series: 'flotilla_tier_failed_requests_total{instance="s3"}', values: 0x8 100x11 }
    alert_rule_test:
      - eval_time: 10m
        alertname: FlotillaObjectStoreFails
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1 }
            exp_annotations:
              summary: "Requests from s1 to the object store keep failing: cold values are unavailable"
              runbook: docs/runbooks/alerts.md#flotillaobjectstorefails

  - name: one lost cold value is an alert
    interval: 1m
    input_series:
      - { series: 'flotilla_tier_corrupt_reads_total{instance="s1"}', values: 0x9 1x20 }
    alert_rule_test:
      - { eval_time: 9m, alertname: FlotillaColdValueLost, exp_alerts: [] }
      - eval_time: 20m
        alertname: FlotillaColdValueLost
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1 }
            exp_annotations:
              summary: s1 found a cold value missing or corrupt in the object store
              runbook: docs/runbooks/alerts.md#flotillacoldvaluelost

  - name: the findings of a collection are alerts
    interval: 1m
    input_series:
      - { series: 'flotilla_tier_missing_objects{instance="s1"}', values: 0x9 1x20 }
      - { series: 'flotilla_tier_deletion_suspended{instance="s1"}', values: 0x9 1x20 }
    alert_rule_test:
      - { eval_time: 15m, alertname: FlotillaTierDeletionSuspended, exp_alerts: [] }
      - eval_time: 15m
        alertname: FlotillaColdValueLost
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1 }
            exp_annotations:
              summary: s1 found a cold value missing or corrupt in the object store
              runbook: docs/runbooks/alerts.md#flotillacoldvaluelost
      - eval_time: 25m
        alertname: FlotillaTierDeletionSuspended
        exp_alerts:
          - exp_labels: { severity: warning, instance: s1 }
            exp_annotations:
              summary: s1 deletes no objects, because a copy of the cluster may need them
              runbook: docs/runbooks/alerts.md#flotillatierdeletionsuspended

  - name: a proof is one immediate alert per cluster, and a suspicion is one only if it lasts
    interval: 1m
    input_series:
      - { series: 'flotilla_evidence_proofs{namespace="a", instance="s1"}', values: 0 0 1x10 }
      - { series: 'flotilla_evidence_proofs{namespace="a", instance="s2"}', values: 0 0 1x10 }
      - { series: 'flotilla_evidence_proofs{namespace="b", instance="s1"}', values: 0x12 }
      - { series: 'flotilla_evidence_suspicions{instance="s1"}', values: 1x12 }
      - { series: 'flotilla_evidence_suspicions{instance="s2"}', values: 0 0 0 0 1 1 1 0x5 }
    alert_rule_test:
      - { eval_time: 1m, alertname: FlotillaStoreMisbehaved, exp_alerts: [] }
      - eval_time: 2m
        alertname: FlotillaStoreMisbehaved
        exp_alerts:
          - exp_labels: { severity: critical, namespace: a }
            exp_annotations:
              summary: There is a proof that a store has signed conflicting statements
              runbook: docs/runbooks/alerts.md#flotillastoremisbehaved
      - eval_time: 6m
        alertname: FlotillaStoreSuspected
        exp_alerts:
          - exp_labels: { severity: warning, instance: s1 }
            exp_annotations:
              summary: s1 suspects another store of misbehaving
              runbook: docs/runbooks/alerts.md#flotillastoresuspected

  - name: a gateway alerts if it stays unready or keeps failing, but not after a short fault
    interval: 1m
    input_series:
      - { series: 'flotilla_gateway_ready{namespace="a", instance="g1"}', values: 1 0x12 }
      - { series: 'flotilla_gateway_ready{namespace="a", instance="g2"}', values: 1x8 0 0 1 1 }
      - { series: 'flotilla_gateway_ready{namespace="b", instance="g1"}', values: 1 1 stale }
      - { series: 'flotilla_gateway_requests_total{instance="g1", protocol="http"}', values: 0+100x12 }
      - { series: 'flotilla_gateway_failures_total{instance="g1", protocol="http"}', values: 0+10x12 }
      - { series: 'flotilla_gateway_requests_total{instance="g2", protocol="http"}', values: 0+100x12 }
      - { series: 'flotilla_gateway_failures_total{instance="g2", protocol="http"}', values: 0x7 100x4 }
    alert_rule_test:
      - eval_time: 10m
        alertname: FlotillaGatewayNotReady
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a, instance: g1 }
            exp_annotations:
              summary: The gateway g1 gets no answer from the stores
              runbook: docs/runbooks/alerts.md#flotillagatewaynotready
      - eval_time: 10m
        alertname: FlotillaAllGatewaysDown
        exp_alerts:
          - exp_labels: { severity: critical, namespace: b }
            exp_annotations:
              summary: Prometheus cannot scrape any gateway of the cluster
              runbook: docs/runbooks/alerts.md#flotillaallgatewaysdown
      - eval_time: 10m
        alertname: FlotillaGatewayRequestsFail
        exp_alerts:
          - exp_labels: { severity: warning, instance: g1, protocol: http }
            exp_annotations:
              summary: More than 5% of the http requests to the gateway g1 fail
              runbook: docs/runbooks/alerts.md#flotillagatewayrequestsfail

  - name: each lasting finding raises one alert, and a short one raises none
    interval: 1m
    input_series:
      - { series: 'flotilla_findings{instance="s1", kind="foreign-cluster"}', values: 1x20 }
      - { series: 'flotilla_findings{instance="s1", kind="commit-discarded"}', values: 1x20 }
      - { series: 'flotilla_findings{instance="s2", kind="secret-exposed"}', values: 1x20 }
      - { series: 'flotilla_findings{instance="s3", kind="other"}', values: 0x15 1x5 }
      - { series: 'flotilla_groups_under_replicated{namespace="a", instance="s1"}', values: 2x20 }
      - { series: 'flotilla_groups_under_replicated{namespace="a", instance="s2"}', values: 2x20 }
      - { series: 'flotilla_groups_under_replicated{namespace="b", instance="s1"}', values: 0x20 }
    alert_rule_test:
      - eval_time: 20m
        alertname: FlotillaForeignCluster
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1, kind: foreign-cluster }
            exp_annotations:
              summary: "s1 is in contact with another cluster: clients may see different data"
              runbook: docs/runbooks/alerts.md#flotillaforeigncluster
      - eval_time: 20m
        alertname: FlotillaCommitDiscarded
        exp_alerts:
          - exp_labels: { severity: critical, instance: s1, kind: commit-discarded }
            exp_annotations:
              summary: "s1 discarded a commit that may have held the only copy of a write"
              runbook: docs/runbooks/alerts.md#flotillacommitdiscarded
      - eval_time: 20m
        alertname: FlotillaStoreFinding
        exp_alerts:
          - exp_labels: { severity: warning, instance: s2, kind: secret-exposed }
            exp_annotations:
              summary: "s2 has a lasting problem (secret-exposed)"
              runbook: docs/runbooks/alerts.md#flotillastorefinding
      - eval_time: 20m
        alertname: FlotillaTooFewReplicas
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: "Groups have fewer than three replicas, and survive no failure"
              runbook: docs/runbooks/alerts.md#flotillatoofewreplicas

  - name: queues that are not monitored raise an alert, but a partial search does not
    interval: 1m
    input_series:
      - { series: 'flotilla_queues_truncated{namespace="a", instance="s1"}', values: 1x20 }
      - { series: 'flotilla_queues_truncated{namespace="b", instance="s1"}', values: 0x20 }
      - { series: 'flotilla_queues_incomplete{namespace="b", instance="s1"}', values: 1x20 }
    alert_rule_test:
      - eval_time: 15m
        alertname: FlotillaTooManyQueues
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: "A group has more work queues than it monitors"
              runbook: docs/runbooks/alerts.md#flotillatoomanyqueues

  - name: a stalled queue raises one alert across a leader change, which ends when its workers return
    interval: 1m
    input_series:
      - { series: 'flotilla_queues_oldest_due_seconds{namespace="a", instance="s1"}', values: 0+60x12 0x17 }
      - {
          series: 'flotilla_queues_oldest_due_seconds{namespace="a", instance="s2"}',
          values: 0x13 840+60x6 0x9,
        }
      - { series: 'flotilla_queues_oldest_due_seconds{namespace="b", instance="s1"}', values: 0+60x10 0x19 }
    alert_rule_test:
      - { eval_time: 10m, alertname: FlotillaQueueStalled, exp_alerts: [] }
      - eval_time: 15m
        alertname: FlotillaQueueStalled
        exp_alerts:
          - exp_labels: { severity: warning, namespace: a }
            exp_annotations:
              summary: "A job of a work queue has been due for more than ten minutes"
              runbook: docs/runbooks/alerts.md#flotillaqueuestalled
      - { eval_time: 25m, alertname: FlotillaQueueStalled, exp_alerts: [] }
