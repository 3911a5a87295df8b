groups:
  - name: pantera
    rules:
      - alert: PanteraNodeDown
        expr: up == 0 and on (job) (up{job=~".*pantera.*"} or last_over_time(pantera_build_info[1d]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not responding to Prometheus scrapes"
      - alert: PanteraAllNodesDown
        expr: >-
          group by (job) (up{job=~".*pantera.*"} or last_over_time(pantera_build_info[1d]))
          unless on (job) up == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no nodes in {{ $labels.job }} are responding to Prometheus scrapes"
      - alert: PanteraLoopStalls
        expr: pantera_loop_stall_seconds > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: event loop {{ $labels.loop }} is stalling for {{ $value | humanizeDuration }}"
          description: "All requests on that loop are delayed. Check for a slow disk, swapping or CPU starvation."
      - alert: PanteraUpstreamFails
        expr: sum without (reason) (pantera_upstream_failing{reason!="credentials"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: requests to an upstream{{ with $labels.repository }} of '{{ . }}'{{ end }} keep failing"
          description: "Run `pantera cluster status` to see which upstream is failing and why."
      - alert: PanteraUpstreamRejectsCredentials
        expr: pantera_upstream_failing{reason="credentials"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an upstream{{ with $labels.repository }} of '{{ . }}'{{ end }} is rejecting the configured credentials"
          description: "Clients can only get cached content. The password or token may have expired. Run `pantera cluster status` to see which upstream is affected."
      - alert: PanteraDirectoryFails
        expr: sum by (job, instance) (rate(pantera_ldap_server_failures_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an LDAP server keeps failing"
      - alert: PanteraWebhookFails
        expr: max by (job) (pantera_webhooks_failing) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} webhooks are failing to deliver events"
      - alert: PanteraSandboxFails
        expr: sum by (job, instance, reason) (rate(pantera_sandbox_failures_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: sandboxed parsers for uploads or indexes keep failing: {{ $labels.reason }}"
      - alert: PanteraShortOfMemory
        expr: rate(pantera_memory_refusals_total[10m]) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} keeps rejecting requests because it does not have enough free memory"
      - alert: PanteraReplicaDamaged
        expr: pantera_replica_damaged == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a damaged replica or log that has not been replaced"
          description: "See 'A bad disk' in docs/operate/recovery.md."
      - alert: PanteraReplicaReplaced
        expr: time() - (pantera_replica_replaced_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set aside a damaged replica"
          description: "Its disk may be failing. See 'A bad disk' in docs/operate/recovery.md."
      - alert: PanteraReplicasDiffer
        expr: max by (job) (pantera_replica_disputed) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "the replicas have diverged, and there is no majority"
          description: "No data has been discarded. See docs/operate/recovery.md."
      - alert: PanteraReplicasNotCompared
        expr: >-
          sum by (job) (rate(pantera_replica_compared_rows_total[15m])) == 0
          and max by (job) (pantera_cluster_members) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "cluster members are not comparing their replicas"
          description: "Corruption could go unnoticed. See docs/operate/recovery.md."
      - alert: PanteraComparisonOld
        expr: >-
          time() - max by (job) (pantera_replica_compared_timestamp_seconds > 0) > 7 * 86400
          and max by (job) (pantera_cluster_members) > 1
        labels: {severity: warning}
        annotations:
          summary: "the last full replica comparison was {{ $value | humanizeDuration }} ago"
          description: "Run `pantera check`. See docs/operate/recovery.md."
      - alert: PanteraNodeNotCurrent
        expr: pantera_cluster_current == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is returning 503"
          description: "The node cannot confirm that its metadata is up to date. Either too few members are reachable, or the node was removed from the cluster."
      - alert: PanteraMemberUnreachable
        expr: pantera_cluster_reachable < pantera_cluster_members - 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reach all cluster members"
          description: "While one member is unreachable, losing another can take the cluster down."
      - alert: PanteraWritesStalled
        expr: pantera_cluster_lag_seconds > 8
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has had a write pending for {{ $value | humanizeDuration }}"
          description: "Its disk has stalled or is far too slow. In a cluster, the other nodes take over."
      - alert: PanteraMemberSlow
        expr: pantera_cluster_slow_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a slow cluster member is delaying every write"
          description: "The member returns 503 until it catches up. Check its disk."
      - alert: PanteraRequestsFail
        expr: >-
          sum by (job, instance) (rate(pantera_http_requests_total{status_code=~"5.."}[5m]))
          > 0.01 * sum by (job, instance) (rate(pantera_http_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} requests per second are failing with 5xx (more than 1% of requests)"
      - alert: PanteraDiskNearlyFull
        expr: pantera_disk_free_bytes < pantera_disk_reserve_bytes + 0.1 * pantera_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the volume '{{ $labels.volume }}' has {{ $value | humanize1024 }}B left"
          description: "Uploads will fail with 507 once only the reserved space is left."
      - alert: PanteraQuotaNearlyFull
        expr: max by (job) (pantera_quotas_nearly_full) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Hosted repositories that use at least 90% of their quota: {{ $value }}"
          description: "Uploads fail once a quota is full. Run `pantera storage usage` to see which one."
      - alert: PanteraStoreFails
        expr: sum without (reason) (pantera_store_failing) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: requests to the storage location {{ with $labels.store }}'{{ . }}'{{ else }}of a repository{{ end }} keep failing"
          description: "Run `pantera cluster status` to see the error and whether the node has stopped serving traffic."
      - alert: PanteraObjectsMissing
        expr: increase(pantera_store_missing_objects_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: artifacts are missing from the object store"
          description: "Objects were deleted manually or by a lifecycle rule. The log lists them. Upload them again to repair them."
      - alert: PanteraObjectsDamaged
        expr: max by (job) (pantera_store_bad_objects) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Stored files are missing or damaged, and could not be repaired automatically"
          description: "Run `pantera status` to see them. Upload them again, or run `pantera check --repair`."
      - alert: PanteraCertificateExpires
        expr: pantera_certificate_expires_seconds - time() < 7 * 86400
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the certificate {{ $labels.file }} expires in {{ $value | humanizeDuration }}"
      - alert: PanteraWritesSlow
        expr: >-
          histogram_quantile(0.9, sum by (job, le) (rate(pantera_cluster_commit_duration_seconds_bucket[5m]))) > 0.5
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "writes are taking {{ $value | humanizeDuration }}"
          description: "One member may have a slow disk. The dashboard shows the disk latency of each member."
      - alert: PanteraFilesRunOut
        expr: process_open_fds / process_max_fds > 0.8 and on (instance, job) pantera_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is using {{ $value | humanizePercentage }} of its file descriptors"
      - alert: PanteraSignInsFail
        expr: sum by (job) (rate(pantera_sign_in_failures_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sign-ins per second are failing"
          description: "Someone may be guessing passwords, or a client may be using an old one. Run `pantera audit --action login.failed` to list the attempts."
      - alert: PanteraJobFailed
        expr: max by (job, kind) (pantera_job_last_failed) == 1
        labels: {severity: critical}
        annotations:
          summary: "the last '{{ $labels.kind }}' job failed"
          description: "Find its ID with `pantera job list`, then run `pantera job show` to see what was lost or skipped."
      - alert: PanteraPeriodicWorkFails
        expr: max by (job, work) (pantera_periodic_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the periodic task '{{ $labels.work }}' keeps failing or is stuck"
          description: "Run `pantera job periodic` to see its last error."
      - alert: PanteraWorkCrashedNode
        expr: max by (job) (max_over_time(pantera_cluster_quarantined[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "an operation, job or periodic task has crashed a node within the last hour"
          description: "Search the nodes' logs for 'crashed in', and report the bug."
      - alert: PanteraAgentOffline
        expr: max by (job) (pantera_agents{status="offline"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} agents have stopped sending heartbeats"
          description: "Run `pantera agent list` to see which ones. Delete an agent if its cluster no longer exists."
      - alert: PanteraInventoryOutdated
        expr: max by (job) (pantera_inventories_outdated) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "image retention is paused because {{ $value }} agents have not confirmed what is running"
          description: "Run `pantera agent list` to see which ones and why."
      - alert: PanteraBackupOld
        expr: >-
          time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind=~"backup|metadata_backup"} > 0)
          > 2 * 86400
          unless on (job) pantera_backup_good == 1
          unless on (job) (max_over_time(pantera_backup_state{state="shipping"}[1h]) == 1
          and on (job) pantera_backup_period_seconds > 0)
        labels: {severity: critical}
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old"
      - alert: PanteraBackupMissing
        expr: max by (job) (pantera_backup_good) == 0
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "this cluster has no rehearsed backup that would survive the loss of its storage"
          description: "Run `pantera backup status` to see what is missing."
      - alert: PanteraBackupLags
        expr: max by (job) (pantera_backup_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the continuous backup is {{ $value | humanizeDuration }} behind"
      - alert: PanteraBackupFails
        expr: max by (job) (pantera_backup_state{state="failing"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the continuous backup is failing"
          description: "Run `pantera backup status` to see why."
      - alert: PanteraBackupForeignLog
        expr: max by (job) (pantera_backup_state{state="foreign_log"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "this cluster is not being backed up, because the storage location holds another cluster's continuous backup"
          description: "If the volumes were lost, restore before anyone uses this cluster. Run `pantera backup status` for instructions."
      - alert: PanteraStorageDisputed
        expr: max by (job) (pantera_storages_disputed) > 0
        labels: {severity: critical}
        annotations:
          summary: "another cluster claims a storage location, so this cluster has stopped deleting files there and writing its continuous backup"
          description: "Run `pantera backup take-over` on the cluster that you want to keep."
      - alert: PanteraCopy
        expr: max by (job) (pantera_copy) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "this cluster is a copy, so it does not send webhooks or email"
          description: "If it replaces the original cluster, run `pantera backup take-over`."
      - alert: PanteraKeyFileIncomplete
        expr: pantera_cluster_key_file_incomplete == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: the key file or its secret is missing a key that is needed to restore backups"
          description: "See the node's log. Add the output of `panterad --print-cluster-key` to the file or secret, and to your copy of it."
      - alert: PanteraCheckOld
        expr: time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind="check"} > 0) > 35 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the last successful storage check was {{ $value | humanizeDuration }} ago"
      - alert: PanteraRetentionOld
        expr: >-
          time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind="retention"}) > 3 * 86400
          and max by (job) (pantera_retention_configured) == 1 and max by (job) (pantera_deletions_held) == 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "retention rules are configured, but retention has not run successfully for days"
      - alert: PanteraDeletionsHeld
        expr: max by (job) (pantera_deletions_held) == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "deletions are still paused after a restore, so storage usage keeps growing"
          description: "Check the retention rules, then run `pantera backup allow-deletions`."
