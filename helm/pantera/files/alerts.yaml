groups:
  - name: pantera
    rules:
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
      - alert: PanteraMemberSlow
        expr: pantera_cluster_slow_members > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "a member delays every write"
          description: "The member answers 503 until it keeps up. Look at its disk."
      - alert: PanteraRequestsFail
        expr: >-
          sum by (job) (rate(pantera_http_requests_total{status_code=~"5.."}[5m]))
          > 0.01 * sum by (job) (rate(pantera_http_requests_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanize }} requests per second fail with 5xx, more than 1 %"
      - alert: PanteraDiskNearlyFull
        expr: pantera_disk_free_bytes < pantera_disk_reserve_bytes + 0.1 * pantera_disk_size_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }}: the volume '{{ $labels.volume }}' has {{ $value | humanize1024 }}B left"
          description: "Uploads get 507 when only the reserve is left."
      - alert: PanteraStoreFails
        expr: sum by (job, reason) (rate(pantera_store_errors_total[5m])) > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "requests to the object store fail: {{ $labels.reason }}"
      - alert: PanteraObjectsMissing
        expr: increase(pantera_store_missing_objects_total[15m]) > 0
        labels: {severity: critical}
        annotations:
          summary: "artifacts are missing from the object store"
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
      - alert: PanteraBackupOld
        expr: >-
          time() - max by (job) (pantera_job_last_success_timestamp_seconds{kind=~"backup|metadata_backup"} > 0)
          > 2 * 86400
        labels: {severity: critical}
        annotations:
          summary: "the last complete backup is {{ $value | humanizeDuration }} old"
      - alert: PanteraBackupMissing
        expr: max by (job) (pantera_job_last_success_timestamp_seconds{kind=~"backup|metadata_backup"}) == 0
        for: 2d
        labels: {severity: warning}
        annotations:
          summary: "this cluster has never made a complete backup"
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
