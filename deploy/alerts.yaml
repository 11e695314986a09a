# Prometheus alert rules. They expect one scrape job per cluster, with a name that starts with
# "varve". docs/production.md has the scrape config. A Helm chart can read only its own files, so
# edit deploy/helm/files/alerts.yaml; `npm run generate` copies it to deploy/alerts.yaml.
groups:
  - name: varve-availability
    rules:
      - alert: VarveNodeDown
        expr: up{job=~"varve.*"} == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped"
          description: The node is down or, with access control, rejects the scraper's login or has yet to load the users. See its /readyz, or run `varve cluster health`.

      - alert: VarveClusterDown
        expr: max by (job) (up{job=~"varve.*"}) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No node of {{ $labels.job }} can be scraped
          description: No other alert can fire meanwhile.

      - alert: VarveNodeNotReady
        expr: varve_ready == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: It is starting, catching up, stopping or has a fault. /readyz names the cause.

      - alert: VarveNoActiveController
        expr: max by (job) (up{job=~"varve.*"}) == 1 unless max by (job) (varve_controller_active) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has no active controller"
          description: Leaders cannot fail over and metadata cannot change. Start the controllers, or reconnect them.

      - alert: VarvePartitionsOffline
        expr: max by (job) (varve_cluster_partitions_leaderless) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have no leader"
          description: They can be neither read nor written. `varve cluster health` lists them.

      - alert: VarvePartitionsBelowMinIsr
        expr: max by (job) (varve_cluster_partitions_below_min_isr) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} reject acks=all writes"
          description: Their ISR is smaller than min.insync.replicas. `varve cluster health` lists them.

      - alert: VarvePartitionsUnderReplicated
        expr: sum by (job) (varve_under_replicated_partitions) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions of {{ $labels.job }} have a replica outside the ISR"
          description: Another failure may block writes. `varve cluster health` lists them.

      - alert: VarveBrokersFenced
        expr: max by (job) (varve_cluster_brokers_fenced) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} brokers of {{ $labels.job }} are fenced"
          description: They are down or cannot reach the controller. Start them, or run `varve cluster remove`.

      - alert: VarveBalanceStalled
        expr: varve_balance_stalled_seconds > 900
        labels: { severity: warning }
        annotations:
          summary: A balance or decommission of {{ $labels.job }} has made no progress for {{ $value | humanizeDuration }}
          description: Run `varve cluster balance --status`.

      - alert: VarveNodeDegraded
        expr: max by (job, broker, cause) (varve_cluster_broker_degraded) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: Broker {{ $labels.broker }} of {{ $labels.job }} is degraded ({{ $labels.cause }})
          description: Run `varve cluster health` for the evidence, and to see whether acks still wait for the broker.

      - alert: VarveNodeDemoted
        expr: max by (job, broker) (varve_cluster_broker_demoted) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Broker {{ $labels.broker }} of {{ $labels.job }} has been demoted for 10 minutes
          description: New records have one copy fewer when they are acked. Run `varve cluster health`.

      - alert: VarveStaleView
        expr: varve_view_stale > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} gets no new cluster metadata, and sends its clients elsewhere"
          description: Its `/readyz` gives the evidence. Check its disk and its network to the other nodes.

      - alert: VarveAddressUnreachable
        expr: varve_unreachable_addresses > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} no longer reaches another broker's client address"
          description: Run `varve cluster health` on a client's machine. It names the broker and the address.

      - alert: VarveNodeOftenSilent
        expr: sum by (job) (increase(varve_silent_follower_removals_total[10m])) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Followers in {{ $labels.job }} keep leaving ISRs because they stop responding
          description: Each time, writes wait for them first. Check for CPU throttling, swapping and packet loss.

      - alert: VarveNodeRestarting
        expr: changes(process_start_time_seconds{job=~"varve.*"}[15m]) >= 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} restarted {{ $value }} times in 15 minutes"
          description: Check its exit code. 74 means a failing disk.

      - alert: VarveEventLoopStalls
        expr: varve_loop_delay_max_seconds > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The event loop of {{ $labels.instance }} stalls for over a second
          description: Every client of this node waits meanwhile. Check for CPU throttling and swapping.

      - alert: VarveClockOffset
        expr: varve_clock_offset_seconds > 2 or varve_clock_offset_seconds < -2
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The clock of {{ $labels.instance }} is {{ $value }} s off the cluster's
          description: Fix its time synchronization. Beyond 5 s, the node uses the majority's time and is demoted.

      - alert: VarveClockUnconfirmed
        expr: varve_clock_deletion_delay_seconds > 300
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: No majority of nodes confirms the clock of {{ $labels.instance }}
          description: Check its time now. Retention waits for only an hour, and then goes by that clock.

  - name: varve-storage
    rules:
      - alert: VarveDiskFilling
        expr: varve_disk_free_ratio < 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its disk left"
          description: Writes are rejected below disk.free.bytes. Shorten the retention, or make the disk larger.

      - alert: VarveWritesRejected
        expr: rate(varve_refused_batches_total{code="KAFKA_STORAGE_ERROR"}[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects writes with a storage error"
          description: Free space is probably below disk.free.bytes. /readyz names the cause.

      - alert: VarveDiskStalled
        expr: varve_journal_round_age_seconds > 3
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: An fsync on {{ $labels.instance }} has been running for {{ $value | humanizeDuration }}
          description: Check the disk.

      - alert: VarveLogCorrupt
        expr: varve_damaged_logs > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} corrupt logs on {{ $labels.instance }} have not been repaired"
          description: Repair needs a replica that has the range intact. See "Records are corrupt" in docs/runbooks.md.

      - alert: VarveCompactionFailing
        expr: varve_log_cleaner_uncleanable_partitions > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} cannot be compacted"
          description: They grow until compaction succeeds. The node's log has the error.

      - alert: VarveFileDescriptorsLow
        expr: process_open_fds{job=~"varve.*"} / process_max_fds > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          description: Raise LimitNOFILE or lower open.files.

      - alert: VarveMemoryBudgetNearlyFull
        expr: varve_memory_fill_ratio > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory budget"
          description: At 100% it rejects new state of the largest owner. `varve cluster health` names that owner, its largest holders and the remedy.

      - alert: VarveMemoryBudgetRejects
        expr: increase(varve_memory_rejections_total[5m]) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has no memory for more {{ $labels.owner }}"
          description: Existing work goes on. Delete what `varve cluster health` names, or give the brokers more memory.

      - alert: VarveHeapNearLimit
        expr: min_over_time(varve_heap_used_bytes[15m]) / varve_heap_limit_bytes > 0.85
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The heap of {{ $labels.instance }} stays above {{ $value | humanizePercentage }} of its limit
          description: The process exits at the limit. Raise it with NODE_OPTIONS=--max-old-space-size=MIB, and see varve_memory_state_bytes for what fills it.

      - alert: VarveLimitNear
        expr: varve_limit_fill_ratio{limit!="groups",limit!="transactional-ids"} > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is at {{ $value | humanizePercentage }} of the limit {{ $labels.limit }}"
          description: Run `varve cluster health`, which names the place, the largest holders and the remedy.

  - name: varve-coordinators
    rules:
      - alert: VarveTransactionalIdsNearLimit
        expr: varve_transactional_ids_fill_ratio > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A transaction shard on {{ $labels.instance }} holds {{ $value | humanizePercentage }} of its limit of ids
          description: At the limit the longest idle ids are evicted, and their producers must initialize again. Reuse ids, or lower transactional.id.expiration.ms.

      - alert: VarveGroupsNearLimit
        expr: varve_groups_fill_ratio > 0.8
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A group shard on {{ $labels.instance }} holds {{ $value | humanizePercentage }} of its limit of groups
          description: Groups with offsets are evicted only after seven idle days, so new groups may soon fail. Delete unused groups, or set offsets.retention.minutes.

      - alert: VarveQueueHoldsRetention
        expr: varve_queue_overdue_bytes > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps expired records for a queue's unfinished jobs"
          description: "`varve cluster health` names the queue. Run its workers, or purge or delete it."

      - alert: VarveQueueHasNoWorker
        expr: varve_queue_unattended_jobs > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: Queue {{ $labels.group }} has ready jobs and no worker
          description: Start a worker, or pause the queue if its jobs are meant to wait.

      - alert: VarveClientStuck
        expr: max by (job, kind, name) (varve_client_wait_seconds) > 60
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The {{ $labels.kind }} {{ $labels.name }} is stuck
          description: "`varve cluster health` shows its error and its record."

      - alert: VarvePipelineMisplacedKeys
        expr: varve_pipeline_misplaced_keys > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.group }} has read keys outside their expected partitions
          description: "Its results may be wrong. `varve cluster health` has the remedy."

      - alert: VarvePipelineLateRecords
        expr: delta(varve_pipeline_late_records[15m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.group }} leaves late records out of its results
          description: Check the producers' clocks and delays, or raise graceMs.

      - alert: VarvePipelineRestoreSlow
        expr: varve_pipeline_restore_remaining_offsets > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Pipeline {{ $labels.group }} is still restoring its state
          description: "Those partitions handle no records meanwhile. `varve group desc` shows the progress."

  - name: varve-tiered-storage
    rules:
      - alert: VarveRemoteStorageFailing
        expr: varve_remote_failing_partitions > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} partitions on {{ $labels.instance }} cannot use the object store"
          description: Their records stay on disk meanwhile. `varve cluster health` has the store's error.

      - alert: VarveRemoteUploadsBehind
        expr: min_over_time(varve_remote_pending_bytes[30m]) > 0 and delta(varve_remote_pending_bytes[30m]) >= 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has a backlog of uploads that does not shrink"
          description: Check the object store's speed, and look for a transaction that stays open.

      - alert: VarveRemoteSegmentCorrupt
        expr: max_over_time(varve_remote_corrupt_partitions[15m]) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: Partitions on {{ $labels.instance }} have missing or corrupt objects
          description: "`varve cluster health` names them. Put them back from a version or replica of the bucket."

  # Only the supervising broker exports these, so the rules drop the instance and outlast its failover.
  - name: varve-mirrors
    rules:
      - alert: VarveMirrorBehind
        expr: max by (job, mirror) (varve_mirror_behind_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Mirror {{ $labels.mirror }} of {{ $labels.job }} is over a minute behind its source
          description: A forced promotion would lose what is missing. This is normal during the first copy; otherwise `varve mirror status` has the cause.

      - alert: VarveMirrorTopicsStopped
        expr: max by (job, mirror) (varve_mirror_stopped_topics) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Mirror {{ $labels.mirror }} of {{ $labels.job }} does not copy {{ $value }} topics
          description: "`varve mirror status` names each topic and its cause. A paused topic waits for an operator."

  # A cluster that has never been backed up exports no age.
  - name: varve-backups
    rules:
      - alert: VarveBackupOverdue
        expr: min by (job) (varve_backup_age_seconds) > (max by (job) (varve_backup_max_age_seconds) > 0)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: The last backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old
          description: Check the job that runs `varve backup create`. If you back up less often, raise backup.max.age.ms.

  - name: varve-security
    rules:
      - alert: VarveCertificateExpiresSoon
        expr: varve_tls_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 30 days"
          description: See "Rotating certificates" in docs/production.md.

      - alert: VarveCertificateExpiring
        expr: varve_tls_certificate_expiry_timestamp_seconds - time() < 3 * 86400
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.file }} of {{ $labels.instance }} expires within 3 days, or has expired"
          description: New connections of clients and nodes fail from then on. See "Rotating certificates" in docs/production.md.

      - alert: VarveTlsReloadFailed
        expr: varve_tls_reload_failed == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use its changed TLS files"
          description: It still uses the previous ones, but would fail to restart. Its log has the error.

      - alert: VarveTlsConnectionsRejected
        expr: sum by (job, instance) (rate(varve_tls_rejected_connections_total[5m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting connections for TLS errors"
          description: A client or node uses plaintext, or has the wrong CA or certificate.

      - alert: VarveSubscriberSkippedRecords
        expr: sum by (instance, reason) (increase(varve_bus_skipped_offsets_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "A subscriber of {{ $labels.instance }} lost records to {{ $labels.reason }}"
          description: The node's log names its user, client id and topic. If it was slow or away, raise the topic's retention.

      - alert: VarveLoginsFailing
        expr: sum by (job) (increase(varve_security_events_total{event="login-failed"}[5m])) > 20
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Logins to {{ $labels.job }} keep failing
          description: A client has stale credentials, or passwords are being guessed. The audit log names the user and host.

      - alert: VarveAccessDenied
        expr: sum by (job) (rate(varve_security_events_total{event="denied"}[5m])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: Clients of {{ $labels.job }} keep making requests that no ACL allows
          description: The audit log names the user and resource, and `varve acl test` the deciding rule.

      - alert: VarveUnauthenticatedConnections
        expr: varve_unauthenticated_connections > 500
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} connections to {{ $labels.instance }} have not logged in"
          description: At the limit the oldest are closed, which can drop slow clients. Block the source at the firewall.

      - alert: VarveQuotaExceeded
        expr: sum by (job, quota) (rate(varve_quota_exceeded_total[5m])) > 0
        for: 30m
        labels: { severity: info }
        annotations:
          summary: A user of {{ $labels.job }} has been at its {{ $labels.quota }} quota for 30 minutes
          description: "`varve quota ls` lists the quotas."

      - alert: VarveJwksRefreshFailed
        expr: varve_jwks_refresh_failed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot load the keys that sign tokens"
          description: Known keys work for 24 hours after their last load, and new ones do not. Its log has the error.

      - alert: VarveJwksKeysExpiring
        expr: varve_jwks_remaining_seconds < 4 * 3600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} rejects all tokens now or within four hours"
          description: Restore sasl.oauthbearer.jwks.endpoint.url. Do not restart the node before that, since it keeps the keys only in memory.
