# Run with promtool test rules. Each check lists all alerts that fire, so it also shows that no other does.
rule_files: [rules.yaml]
tests:
  - name: just within both objectives
    interval: 1m
    input_series:
      - &up {series: 'up{job="rookery"}', values: 1+0x900}
      - &member {series: 'rookery_cluster_shards_leaderless{job="rookery"}', values: 0+0x900}
      - {series: 'rookery_sends_total', values: 0+1000000x60}
      - {series: 'rookery_sends_failed_total', values: 0+9x60}
      - {series: 'rookery_send_to_sent_seconds_count', values: 0+1000000x60}
      - {series: 'rookery_send_to_sent_seconds_bucket{le="0.005"}', values: 0+999910x60}
    promql_expr_test:
      - {eval_time: 1h, expr: &firing 'count by (alertname, severity) (ALERTS{alertstate="firing"})', exp_samples: []}

  - name: just outside both objectives
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_sends_total', values: 0+1000000x60}
      - {series: 'rookery_sends_failed_total', values: 0+11x60}
      - {series: 'rookery_send_to_sent_seconds_count', values: 0+1000000x60}
      - {series: 'rookery_send_to_sent_seconds_bucket{le="0.005"}', values: 0+999890x60}
    promql_expr_test:
      - eval_time: 1h
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookerySendsFailing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookerySendsSlow",severity="warning"}', value: 1}

  - name: a ten-minute fault is critical at once, and its alerts end after it
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_sends_total', values: 0+1000000x120}
      - {series: 'rookery_sends_failed_total', values: 0+0x59 0+10000x10 100000+0x50}
      - {series: 'rookery_send_to_sent_seconds_count', values: 0+1000000x120}
      - {series: 'rookery_send_to_sent_seconds_bucket{le="0.005"}', values: 0+1000000x59 60000000+900000x10 70000000+1000000x49}
    promql_expr_test:
      - eval_time: 65m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookerySendsFailing",severity="critical"}', value: 1}
          - {labels: '{alertname="RookerySendsSlow",severity="critical"}', value: 1}
      - eval_time: 80m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookerySendsFailing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookerySendsSlow",severity="warning"}', value: 1}
      - {eval_time: 110m, expr: *firing, exp_samples: []}

  - name: REST sends count, but not the faults of clients or other routes
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_api_requests_total{route="POST /v1/messages",code="ok"}', values: 0+1000x40}
      - {series: 'rookery_api_requests_total{route="POST /v1/messages",code="rate_limited"}', values: 0+1000x40}
      - {series: 'rookery_api_requests_total{route="POST /v1/users",code="unavailable"}', values: 0+1000x40}
      - {series: 'rookery_api_requests_total{route="POST /v1/server/messages",code="unavailable"}', values: 0+0x30 50+50x9}
    promql_expr_test:
      - {eval_time: 30m, expr: *firing, exp_samples: []}
      - {eval_time: 35m, expr: *firing, exp_samples: [{labels: '{alertname="RookerySendsFailing",severity="critical"}', value: 1}]}

  - name: one failed send on a quiet cluster
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_sends_total', values: 0+10x400}
      - {series: 'rookery_sends_failed_total', values: 0+0x360 1+0x40}
    promql_expr_test:
      - {eval_time: 364m, expr: *firing, exp_samples: []}
      - {eval_time: 380m, expr: *firing, exp_samples: []}

  - name: an election, then a node that is cut off, then shards without a majority
    interval: 1m
    input_series:
      - {series: 'up{job="rookery",instance="a"}', values: 1+0x9}
      - {series: 'rookery_cluster_shards_leaderless{job="rookery",instance="a"}', values: 0 4 0 8+0x6}
      - {series: 'rookery_cluster_shards_leaderless{job="rookery",instance="b"}', values: 0 4 0 0 0 0 2+0x3}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - {eval_time: 5m, expr: *firing, exp_samples: [{labels: '{alertname="RookeryMailboxesUnavailable",severity="warning"}', value: 1}]}
      - eval_time: 8m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryMailboxesUnavailable",severity="warning"}', value: 2}
          - {labels: '{alertname="RookeryMailboxesUnavailable",severity="critical"}', value: 1}

  - name: one node stays down
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'up{job="rookery",instance="b"}', values: 0+0x40}
      - {series: 'rookery_cluster_groups_under_replicated', values: 9+0x40}
      - {series: 'rookery_cluster_members_unreachable', values: 1+0x10 0+0x30}
      - {series: 'rookery_cluster_members{state="lost"}', values: 0+0x10 1+0x30}
    promql_expr_test:
      - {eval_time: 4m, expr: *firing, exp_samples: []}
      - eval_time: 31m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryNodeDown",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryMemberNotReady",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryUnderReplicated",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryUnderReplicated",severity="critical"}', value: 1}

  - name: a sick node and a faulty link, each for five minutes
    interval: 30s
    input_series:
      - *up
      - *member
      - {series: 'rookery_cluster_member_sick{member="1",cause="loss"}', values: 1 1 stale 1+0x7 stale}
      - {series: 'rookery_cluster_link_faulty{member="4",cause="delay"}', values: 1+0x10 stale}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - eval_time: 3m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryMemberSick",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryLinkFaulty",severity="warning"}', value: 1}
      - {eval_time: 7m, expr: *firing, exp_samples: []}

  - name: all nodes are down, and then leave service discovery
    interval: 1m
    input_series:
      - {series: 'up{job="rookery",instance="a"}', values: 0 0 0 0 stale}
    promql_expr_test:
      - {eval_time: 3m, expr: *firing, exp_samples: [{labels: '{alertname="RookeryNodeDown",severity="critical"}', value: 1}]}
      - {eval_time: 20m, expr: *firing, exp_samples: [{labels: '{alertname="RookeryNodeDown",severity="critical"}', value: 1}]}

  - name: certificates that pass 14 and 3 days after ten minutes
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_cluster_certificate_expires_timestamp_seconds', values: 1210200+0x20}
      - {series: 'rookery_tls_certificate_expires_timestamp_seconds', values: 0 0 259800+0x20}
    promql_expr_test:
      - {eval_time: 1m, expr: *firing, exp_samples: []}
      - {eval_time: 9m, expr: *firing, exp_samples: [{labels: '{alertname="RookeryCertificateExpiring",severity="warning"}', value: 1}]}
      - eval_time: 11m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryCertificateExpiring",severity="warning"}', value: 2}
          - {labels: '{alertname="RookeryCertificateExpiring",severity="critical"}', value: 1}

  - name: a disk with 100 GB loses 1 GB a minute after an hour
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_disk_free_bytes', values: 100e9+0x59 100e9-1e9x99 4e8+0x5}
      - {series: 'rookery_disk_reserve_bytes', values: 268435456+0x170}
    promql_expr_test:
      - {eval_time: 1h, expr: *firing, exp_samples: []}
      - {eval_time: 2h, expr: *firing, exp_samples: [{labels: '{alertname="RookeryDiskFilling",severity="warning"}', value: 1}]}
      - eval_time: 163m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryDiskFilling",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryDiskFilling",severity="critical"}', value: 1}

  - name: a backup at 1 h counts after its node restarts, and no other follows
    interval: 5m
    input_series:
      - *up
      - *member
      - {series: 'rookery_backup_last_success_timestamp_seconds', values: 0+0x11 3600 0+0x900}
    promql_expr_test:
      - {eval_time: 1590m, expr: *firing, exp_samples: []}
      - {eval_time: 28h, expr: *firing, exp_samples: [{labels: '{alertname="RookeryBackupOld",severity="warning"}', value: 1}]}
      - eval_time: 75h
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryBackupOld",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryBackupOld",severity="critical"}', value: 1}

  - name: a flood and a short backlog page nobody, but clients that stay shut out do
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_transport_dropped_total{reason="porch"}', values: 0+60000x40}
      - {series: 'rookery_transport_clients_shut_out', values: 0+0x9 1 1 0+0x7 1 1 1 0 1 1 1 0 1 1 0+0x10}
    promql_expr_test:
      - {eval_time: 9m, expr: *firing, exp_samples: []}
      - {eval_time: 13m, expr: *firing, exp_samples: []}
      - eval_time: 27m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryClientsShutOut",severity="critical"}', value: 1}
      - {eval_time: 35m, expr: *firing, exp_samples: []}

  - name: the other faults of a node, absent for the first ten minutes
    interval: 1m
    input_series:
      - *up
      - *member
      - {series: 'rookery_raftlog_broken', values: 0+0x10 1+0x70}
      - {series: 'rookery_shard_checkpoint_errors_total', values: 0+0x10 1+1x70}
      - {series: 'rookery_store_damaged_total', values: 0+0x10 1+0x70}
      - {series: 'rookery_store_deleted_data_age_seconds', values: 1800+60x80}
      - {series: 'rookery_store_erase_within_seconds', values: 3600+0x80}
      - {series: 'rookery_store_erasures_total{result="failed"}', values: _x70 1+0x10}
      - {series: 'rookery_jobs_drops_total{queue="webhook"}', values: _x70 1+0x10}
      - {series: 'rookery_jobs_queued{queue="webhook"}', values: 0+0x10 5+0x70}
      - {series: 'rookery_jobs_attempts_total{queue="webhook",result="done"}', values: 7+0x80}
      - {series: 'rookery_host_quarantined_actors', values: 0+0x70 1 0+0x9}
      - {series: 'rookery_media_missing_files', values: 0+0x10 3+0x70}
      - {series: 'rookery_backup_schedule_failed', values: 0+0x10 1+0x70}
      - {series: 'rookery_clock_expiry_stopped', values: 0+0x10 1+0x70}
      - {series: 'rookery_sends_shed_total', values: 0+0x10 100+100x70}
      - {series: 'rookery_issuer_keys_read_timestamp_seconds', values: 60+0x80}
    promql_expr_test:
      - {eval_time: 10m, expr: *firing, exp_samples: []}
      - eval_time: 75m
        expr: *firing
        exp_samples:
          - {labels: '{alertname="RookeryDiskFailing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryDiskFailing",severity="critical"}', value: 1}
          - {labels: '{alertname="RookeryActorsQuarantined",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryDataDamaged",severity="critical"}', value: 1}
          - {labels: '{alertname="RookeryErasureLate",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryErasureFailing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryWebhooksFailing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryWebhooksDropped",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryMediaMissing",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryBackupFailed",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryClockJumped",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryOverloaded",severity="warning"}', value: 1}
          - {labels: '{alertname="RookeryIssuerKeysStale",severity="warning"}', value: 1}
