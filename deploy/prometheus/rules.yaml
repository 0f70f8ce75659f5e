# Alerts for Rookery; docs/alerts.md has the runbook. Scrape each cluster as one job, with "rookery" in its name.
groups:
  - name: rookery-objectives
    rules:
      # To adjust the objectives, change the next three rules.
      - record: rookery:objective:ratio
        labels: {objective: availability}
        expr: vector(0.99999)
      - record: rookery:objective:ratio
        labels: {objective: latency}
        expr: vector(0.9999)
      # le is the latency limit in seconds: 0.005, 0.01, 0.025, 0.05, 0.1 or 0.25.
      - record: rookery:bad_sends:rate5m
        labels: {objective: latency}
        expr: sum by (job) (rate(rookery_send_to_sent_seconds_count[5m]) - ignoring (le) rate(rookery_send_to_sent_seconds_bucket{le="0.005"}[5m]))

      - record: rookery:bad_sends:rate5m
        labels: {objective: availability}
        expr: |
          sum by (job) (rate(rookery_sends_failed_total[5m])
            or rate(rookery_api_requests_total{route=~"POST /v1/(server/)?messages",code=~"unavailable|internal"}[5m]))
      - record: rookery:sends:rate5m
        labels: {objective: availability}
        expr: |
          sum by (job) (rate(rookery_sends_total[5m])
            or rate(rookery_api_requests_total{route=~"POST /v1/(server/)?messages",code=~"ok|unavailable|internal"}[5m]))
      - record: rookery:sends:rate5m
        labels: {objective: latency}
        expr: sum by (job) (rate(rookery_send_to_sent_seconds_count[5m]))
      - record: rookery:error_budget:rate5m
        expr: rookery:sends:rate5m * on (objective) group_left () (1 - rookery:objective:ratio)

      # The burn rate, present only while it is too high. The short window ends an alert soon after
      # the fault. The last line keeps ten bad sends or fewer from raising one on a quiet cluster.
      - record: rookery:error_budget:fast_burn
        expr: |
          sum_over_time(rookery:bad_sends:rate5m[1h]) / sum_over_time(rookery:error_budget:rate5m[1h]) > 14.4
          and rookery:bad_sends:rate5m > 14.4 * rookery:error_budget:rate5m
          and avg_over_time(rookery:bad_sends:rate5m[1h]) * 3600 > 10
      - record: rookery:error_budget:slow_burn
        expr: |
          sum_over_time(rookery:bad_sends:rate5m[6h]) / sum_over_time(rookery:error_budget:rate5m[6h]) > 1
          and sum_over_time(rookery:bad_sends:rate5m[30m]) > sum_over_time(rookery:error_budget:rate5m[30m])
          and avg_over_time(rookery:bad_sends:rate5m[6h]) * 6 * 3600 > 10

      - alert: RookerySendsFailing
        expr: rookery:error_budget:slow_burn{objective="availability"}
        for: 15m
        labels: {severity: warning}
        annotations: &sendsFailing
          summary: Failed sends are consuming the availability error budget at {{ $value | humanize }} times the sustainable rate.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerysendsfailing
      - alert: RookerySendsFailing
        expr: rookery:error_budget:fast_burn{objective="availability"}
        for: 2m
        labels: {severity: critical}
        annotations: *sendsFailing

      - alert: RookerySendsSlow
        expr: rookery:error_budget:slow_burn{objective="latency"}
        for: 15m
        labels: {severity: warning}
        annotations: &sendsSlow
          summary: Slow sends are consuming the latency error budget at {{ $value | humanize }} times the sustainable rate.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerysendsslow
      - alert: RookerySendsSlow
        expr: rookery:error_budget:fast_burn{objective="latency"}
        for: 2m
        labels: {severity: critical}
        annotations: *sendsSlow

      - alert: RookeryOverloaded
        expr: sum by (job) (rate(rookery_sends_shed_total[2m])) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The cluster is overloaded, and is refusing {{ $value | humanize }} sends per second.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryoverloaded

      # The average spans the gaps between the clients' attempts, and spares a backlog that ends by itself.
      - alert: RookeryClientsShutOut
        expr: avg_over_time(rookery_transport_clients_shut_out[5m]) > 0.5
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Many new clients cannot connect to {{ $labels.instance }}.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryclientsshutout

  - name: rookery-cluster
    rules:
      - alert: RookeryMailboxesUnavailable
        expr: rookery_cluster_shards_leaderless > 0
        for: 1m
        labels: {severity: warning}
        annotations: &mailboxesUnavailable
          summary: Mailboxes are unavailable because {{ $value }} shards have no leader.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerymailboxesunavailable
      - alert: RookeryMailboxesUnavailable
        expr: min by (job) (rookery_cluster_shards_leaderless) > 0
        for: 1m
        labels: {severity: critical}
        annotations: *mailboxesUnavailable

      - alert: RookeryUnderReplicated
        expr: sum by (job) (rookery_cluster_groups_under_replicated) > 0
        for: 5m
        labels: {severity: warning}
        annotations: &underReplicated
          summary: Replicas of {{ $value }} Raft groups are missing or lagging.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryunderreplicated
      - alert: RookeryUnderReplicated
        expr: sum by (job) (rookery_cluster_groups_under_replicated) > 0
        for: 30m
        labels: {severity: critical}
        annotations: *underReplicated

      # A node omits this gauge while it is not a member, or while its event loop is stuck.
      - alert: RookeryNodeDown
        expr: up{job=~".*rookery.*"} unless on (job, instance) rookery_cluster_shards_leaderless
        for: 5m
        labels: {severity: warning}
        annotations: &nodeDown
          summary: Prometheus cannot read the state of {{ or $labels.instance "any node" }}.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerynodedown
      - alert: RookeryNodeDown
        expr: max by (job) (up{job=~".*rookery.*"}) == 0 or absent(up{job=~".*rookery.*"})
        for: 2m
        labels: {severity: critical}
        annotations: *nodeDown

      - alert: RookeryMemberNotReady
        expr: max by (job) (rookery_cluster_members_unreachable or rookery_cluster_members{state!="ready"}) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: A cluster member is unreachable, joining, lost or leaving.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerymembernotready

      # The range spans the moments in which a very sick member looks dead.
      - alert: RookeryMemberSick
        expr: max by (job, member, cause) (max_over_time(rookery_cluster_member_sick[1m])) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Node {{ $labels.member }} is sick, which means that it is running but degraded (cause {{ $labels.cause }}).
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerymembersick

      - alert: RookeryLinkFaulty
        expr: max_over_time(rookery_cluster_link_faulty[1m]) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: The link between {{ $labels.instance }} and node {{ $labels.member }} is faulty (cause {{ $labels.cause }}).
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerylinkfaulty

      - record: rookery:certificate_life:seconds
        labels: {certificate: node}
        expr: rookery_cluster_certificate_expires_timestamp_seconds - time()
      - record: rookery:certificate_life:seconds
        labels: {certificate: public}
        expr: (rookery_tls_certificate_expires_timestamp_seconds > 0) - time()
      - alert: RookeryCertificateExpiring
        expr: rookery:certificate_life:seconds < 14 * 86400
        labels: {severity: warning}
        annotations: &certificateExpiring
          summary: The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerycertificateexpiring
      - alert: RookeryCertificateExpiring
        expr: rookery:certificate_life:seconds < 3 * 86400
        labels: {severity: critical}
        annotations: *certificateExpiring

      - alert: RookeryClockJumped
        expr: rookery_clock_expiry_stopped == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The clock of {{ $labels.instance }} has jumped, so its messages do not expire on time.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryclockjumped

      - alert: RookeryIssuerKeysStale
        expr: time() - rookery_issuer_keys_read_timestamp_seconds > 3600
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} has not been able to refresh the identity provider's keys for an hour.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryissuerkeysstale

      - alert: RookeryWebhooksFailing
        expr: |
          rookery_jobs_queued{queue="webhook"} > 0
          unless ignoring (result) increase(rookery_jobs_attempts_total{queue="webhook",result="done"}[10m]) > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The webhook receiver has not accepted any event from {{ $labels.instance }} for an hour.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerywebhooksfailing

      # The series appears with its first event, which increase() does not see.
      - alert: RookeryWebhooksDropped
        expr: |
          increase(rookery_jobs_drops_total{queue="webhook"}[10m]) > 0
          or (rookery_jobs_drops_total{queue="webhook"} > 0 unless rookery_jobs_drops_total{queue="webhook"} offset 10m)
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} has dropped webhook events.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerywebhooksdropped

  - name: rookery-storage
    rules:
      - alert: RookeryDiskFilling
        expr: |
          rookery_disk_free_bytes < rookery_disk_reserve_bytes + 2 * 2^30
          or (rookery_disk_free_bytes and predict_linear(rookery_disk_free_bytes[6h], 86400) < rookery_disk_reserve_bytes)
        for: 30m
        labels: {severity: warning}
        annotations: &diskFilling
          summary: The disk of {{ $labels.instance }} has {{ $value | humanize1024 }}B free.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerydiskfilling
      - alert: RookeryDiskFilling
        expr: |
          rookery_disk_free_bytes < 2 * rookery_disk_reserve_bytes
          or (rookery_disk_free_bytes < rookery_disk_reserve_bytes + 2^29 and rookery_disk_refusing_messages == 1)
        for: 1m
        labels: {severity: critical}
        annotations: *diskFilling

      - alert: RookeryDiskFailing
        expr: increase(rookery_shard_checkpoint_errors_total[10m]) > 0
        labels: {severity: warning}
        annotations: &diskFailing
          summary: The node {{ $labels.instance }} cannot write to its disk.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerydiskfailing
      - alert: RookeryDiskFailing
        expr: rookery_raftlog_broken == 1
        for: 1m
        labels: {severity: critical}
        annotations: *diskFailing

      - alert: RookeryDataDamaged
        expr: rookery_store_damaged_total > 0
        labels: {severity: critical}
        annotations:
          summary: The node {{ $labels.instance }} has found corrupt data.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerydatadamaged

      # An actor may leave its quarantine and return, and a new leader must first meet its fault.
      - alert: RookeryActorsQuarantined
        expr: max_over_time(rookery_host_quarantined_actors[10m]) > 0
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} has quarantined {{ $value }} actors.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryactorsquarantined

      - alert: RookeryErasureFailing
        expr: |
          increase(rookery_store_erasures_total{result="failed"}[1h]) > 0
          or (rookery_store_erasures_total{result="failed"} > 0 unless rookery_store_erasures_total{result="failed"} offset 1h)
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} has failed to erase deleted data from its disk.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryerasurefailing

      - alert: RookeryErasureLate
        expr: rookery_store_deleted_data_age_seconds > rookery_store_erase_within_seconds
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: The disk of {{ $labels.instance }} still contains data that was deleted up to {{ $value | humanizeDuration }} ago.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookeryerasurelate

      - alert: RookeryMediaMissing
        expr: rookery_media_missing_files > 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.instance }} cannot fetch {{ $value }} media files.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerymediamissing

      - alert: RookeryBackupFailed
        expr: rookery_backup_schedule_failed > 0
        labels: {severity: warning}
        annotations:
          summary: The last scheduled backup failed on {{ $labels.instance }}.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerybackupfailed

      # The range keeps the time of a backup whose node has since restarted or gone.
      - alert: RookeryBackupOld
        expr: time() - max by (job) (max_over_time(rookery_backup_last_success_timestamp_seconds[25h])) > 25 * 3600
        for: 1h
        labels: {severity: warning}
        annotations: &backupOld
          summary: No backup has succeeded for more than a day.
          runbook_url: https://github.com/rookery-im/rookery/blob/main/docs/alerts.md#rookerybackupold
      - alert: RookeryBackupOld
        expr: time() - max by (job) (max_over_time(rookery_backup_last_success_timestamp_seconds[25h])) > 25 * 3600
        for: 2d
        labels: {severity: critical}
        annotations: *backupOld
