groups:
  - name: pantera
    rules:
      - alert: PanteraNodeDown
        expr: up == 0 and on (job) (up{job=~".*pantera.*"} or last_over_time(pantera_build_info[1d]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not answer Prometheus"
      - alert: PanteraAllNodesDown
        expr: >-
          group by (job) (up{job=~".*pantera.*"} or last_over_time(pantera_build_info[1d]))
          unless on (job) up == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "no node of {{ $labels.job }} answers Prometheus"
      - alert: PanteraLoopStalls
        expr: pantera_loop_stall_seconds > 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the loop {{ $labels.loop }} stalls for {{ $value | humanizeDuration }}"
          description: "All requests of that loop wait. Look for a slow disk, swapping, or too little processor time."
      - alert: PanteraUpstreamFails
        expr: sum without (reason) (pantera_upstream_failing{reason!="credentials"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: requests to an upstream{{ with $labels.repository }} of '{{ . }}'{{ end }} keep failing"
          description: "`pantera cluster status` shows the upstream and the reason."
      - alert: PanteraUpstreamRejectsCredentials
        expr: pantera_upstream_failing{reason="credentials"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: an upstream{{ with $labels.repository }} of '{{ . }}'{{ end }} rejects its credentials"
          description: "Clients only get what is cached. `pantera cluster status` shows the upstream. Its password or token may have expired."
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
          summary: "{{ $value }} webhooks do not take their events"
      - alert: PanteraSandboxFails
        expr: sum by (job, instance, reason) (rate(pantera_sandbox_failures_total[10m])) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: readers of uploads or indexes keep failing: {{ $labels.reason }}"
      - alert: PanteraReplicaDamaged
        expr: pantera_replica_damaged == 1
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has a bad replica or log, and has not replaced it"
          description: "See 'A bad disk' in docs/operate/recovery.md."
      - alert: PanteraReplicaReplaced
        expr: time() - (pantera_replica_replaced_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has set a bad replica aside"
          description: "Its disk may be failing. See 'A bad disk' in docs/operate/recovery.md."
      - alert: PanteraReplicasDiffer
        expr: max by (job) (pantera_replica_disputed) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "replicas differ, and no majority agrees"
          description: "Nothing is discarded. See docs/operate/recovery.md."
      - alert: PanteraReplicasNotCompared
        expr: >-
          sum by (job) (rate(pantera_replica_compared_rows_total[15m])) == 0
          and max by (job) (pantera_cluster_members) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "the members do not compare their replicas"
          description: "Damage would stay unnoticed. See docs/operate/recovery.md."
      - alert: PanteraComparisonOld
        expr: >-
          time() - max by (job) (pantera_replica_compared_timestamp_seconds > 0) > 7 * 86400
          and max by (job) (pantera_cluster_members) > 1
        labels: {severity: warning}
        annotations:
          summary: "the last comparison of all rows is {{ $value | humanizeDuration }} old"
          description: "Run `pantera check`. See docs/operate/recovery.md."
      - alert: PanteraNodeNotCurrent
        expr: pantera_cluster_current == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} answers 503"
          description: "The node has no proof that its metadata is up to date. Too few members are reachable, or the node was removed."
      - alert: PanteraMemberUnreachable
        expr: pantera_cluster_reachable < pantera_cluster_members - 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} does not reach every member"
          description: "While a member is missing, the loss of another one can stop the cluster."
      - alert: PanteraWritesStalled
        expr: pantera_cluster_lag_seconds > 8
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has not finished a write for {{ $value | humanizeDuration }}"
          description: "Its disk has stalled or is far too slow. In a cluster, the other nodes take over."
      - alert: PanteraMemberSlow
        expr: pantera_cluster_slow_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a member delays every write"
          description: "The member answers 503 until it keeps up. Look at its disk."
      - alert: PanteraRequestsFail
        expr: >-
          sum by (job, instance) (rate(pantera_http_requests_total{status_code=~"5.."}[5m]))
          > 0.01 * sum by (job, instance) (rate(pantera_http_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanize }} requests per second fail with 5xx, more than 1 %"
      - alert: PanteraDiskNearlyFull
        expr: pantera_disk_free_bytes < pantera_disk_reserve_bytes + 0.1 * pantera_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the volume '{{ $labels.volume }}' has {{ $value | humanize1024 }}B left"
          description: "Uploads get 507 when only the reserve is left."
      - alert: PanteraStoreFails
        expr: sum without (reason) (pantera_store_failing) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: requests to the storage {{ with $labels.store }}'{{ . }}'{{ else }}of a repository{{ end }} keep failing"
          description: "`pantera cluster status` shows the error, and whether the node has stopped taking traffic."
      - alert: PanteraObjectsMissing
        expr: increase(pantera_store_missing_objects_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: artifacts are missing from the object store"
          description: "Somebody or a lifecycle rule deleted objects. The log names them; uploading them again repairs them."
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
          summary: "changes take {{ $value | humanizeDuration }}"
          description: "The dashboard shows how long the disk of each member takes: one of them may be slow."
      - alert: PanteraFilesRunOut
        expr: process_open_fds / process_max_fds > 0.8 and on (instance, job) pantera_build_info
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
      - alert: PanteraSignInsFail
        expr: sum by (job) (rate(pantera_sign_in_failures_total[5m])) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} sign-ins per second fail"
          description: "Somebody guesses passwords, or a client has an old one. `pantera audit --action login.failed` names them."
      - alert: PanteraJobFailed
        expr: max by (job, kind) (pantera_job_last_failed) == 1
        labels: {severity: critical}
        annotations:
          summary: "the last job of the kind '{{ $labels.kind }}' failed"
          description: "`pantera job list` has its number, and `pantera job show` names what it lost or skipped."
      - alert: PanteraPeriodicWorkFails
        expr: max by (job, work) (pantera_periodic_failing) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "the periodic work '{{ $labels.work }}' keeps failing, or hangs"
          description: "`pantera job periodic` shows its last error."
      - alert: PanteraAgentOffline
        expr: max by (job) (pantera_agents{status="offline"}) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} agents have stopped sending heartbeats"
          description: "`pantera agent list` names them. Delete an agent whose cluster is gone."
      - alert: PanteraInventoryOutdated
        expr: max by (job) (pantera_inventories_outdated) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "image retention is paused, because {{ $value }} agents have not confirmed what is running"
          description: "`pantera agent list` names them and says why."
      - alert: PanteraBackupOld
        expr: >-
          time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind=~"backup|metadata_backup"} > 0)
          > 2 * 86400
          unless on (job) max_over_time(pantera_backup_state{state="shipping"}[1h]) == 1
        labels: {severity: critical}
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old"
      - alert: PanteraBackupMissing
        expr: >-
          max by (job) (pantera_job_last_success_timestamp_seconds{kind=~"backup|metadata_backup"}) == 0
          unless on (job) pantera_backup_state{state="shipping"} == 1
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "this cluster has never made a complete backup"
      - alert: PanteraBackupLags
        expr: max by (job) (pantera_backup_lag_seconds) > 60
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "the continuous backup lacks the changes of the last {{ $value | humanizeDuration }}"
      - alert: PanteraBackupFails
        expr: max by (job) (pantera_backup_state{state="failing"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "the continuous backup fails"
          description: "`pantera backup status` says why."
      - alert: PanteraBackupForeignLog
        expr: max by (job) (pantera_backup_state{state="foreign_log"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "the storage has the continuous backup of another cluster, so this one is not backed up"
          description: "If the volumes were lost, restore before anybody uses this cluster: `pantera backup status` says how."
      - alert: PanteraStorageDisputed
        expr: max by (job) (pantera_storages_disputed) > 0
        labels: {severity: critical}
        annotations:
          summary: "another cluster claims a storage, so this one deletes nothing there and ships no log"
          description: "Run `pantera backup take-over` on the cluster that you keep."
      - alert: PanteraCopy
        expr: max by (job) (pantera_copy) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "this cluster is a copy, so it sends no webhooks or mail"
          description: "If it replaces the first cluster, run `pantera backup take-over`."
      - alert: PanteraKeyFileIncomplete
        expr: pantera_cluster_key_file_incomplete == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }}: meta.secrets.key_file lacks a key that a restore needs"
          description: "Add the lines of `panterad --print-cluster-key` to the file or secret, and to your copy of it."
      - alert: PanteraCheckOld
        expr: time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind="check"} > 0) > 35 * 86400
        labels: {severity: warning}
        annotations:
          summary: "the last successful check of the stores is {{ $value | humanizeDuration }} old"
      - alert: PanteraRetentionOld
        expr: >-
          time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind="retention"}) > 3 * 86400
          and max by (job) (pantera_retention_configured) == 1 and max by (job) (pantera_deletions_held) == 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "repositories have retention rules, but no run has succeeded for days"
      - alert: PanteraDeletionsHeld
        expr: max by (job) (pantera_deletions_held) == 1
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "the restored cluster still deletes nothing, so its store grows"
          description: "Check the retention rules, then run `pantera backup allow-deletions`."
