# Each alert fires for the failing server `bad` and not for the healthy server `good`. To run:
# promtool test rules deploy/prometheus/rules.test.yml
rule_files: [rules.yml]
evaluation_interval: 1m

tests:
  - name: a server is down
    interval: 1m
    input_series:
      - { series: 'up{job="rookery",instance="good"}', values: "1x10" }
      - { series: 'up{job="rookery",instance="bad"}', values: "1 1 0x8" }
      - { series: 'up{job="another",instance="else"}', values: "0x10" }
    alert_rule_test:
      - { alertname: RookeryDown, eval_time: 2m, exp_alerts: [] }
      - alertname: RookeryDown
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: page, instance: bad, job: rookery }
            exp_annotations:
              summary: "bad is down"
              action: "Check that the process runs, and read the end of its log. Clients reconnect to the other servers by themselves."

  # 100 a minute, all answered within 5 ms on `good`; on `bad` half take between 1 and 2.5 s.
  - name: answers and appends are slow
    interval: 1m
    input_series:
      - { series: 'rookery_ack_seconds_bucket{instance="good",le="0.005"}', values: "0+100x20" }
      - { series: 'rookery_ack_seconds_bucket{instance="good",le="+Inf"}', values: "0+100x20" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="1"}', values: "0+50x20" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="2.5"}', values: "0+100x20" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="+Inf"}', values: "0+100x20" }
      - { series: 'rookery_append_seconds_bucket{instance="good",le="0.005"}', values: "0+100x20" }
      - { series: 'rookery_append_seconds_bucket{instance="good",le="+Inf"}', values: "0+100x20" }
      - { series: 'rookery_append_seconds_bucket{instance="bad",le="0.5"}', values: "0+50x20" }
      - { series: 'rookery_append_seconds_bucket{instance="bad",le="1"}', values: "0+100x20" }
      - { series: 'rookery_append_seconds_bucket{instance="bad",le="+Inf"}', values: "0+100x20" }
    promql_expr_test:
      - expr: instance:rookery_ack_seconds:p99
        eval_time: 15m
        exp_samples:
          - { labels: 'instance:rookery_ack_seconds:p99{instance="bad"}', value: 2.47 }
          - { labels: 'instance:rookery_ack_seconds:p99{instance="good"}', value: 0.00495 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RookerySlowToAcknowledge",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookerySlowToAppend",instance="bad"}', value: 1 }

  - name: refusals, failed requests and a failing database
    interval: 1m
    input_series:
      # Clients that send too fast are not the server's fault.
      - { series: 'rookery_refusals_total{instance="good",code="rate_limited"}', values: "0+6000x20" }
      - { series: 'rookery_refusals_total{instance="bad",code="overloaded"}', values: "0+120x20" }
      - { series: 'rookery_http_requests_total{instance="good",method="GET",status="5xx"}', values: "0x20" }
      - { series: 'rookery_http_requests_total{instance="good",method="GET",status="2xx"}', values: "0+100x20" }
      - { series: 'rookery_http_requests_total{instance="bad",method="GET",status="5xx"}', values: "0+5x20" }
      - { series: 'rookery_http_requests_total{instance="bad",method="GET",status="2xx"}', values: "0+95x20" }
      - { series: 'rookery_store_errors_total{instance="good",class="unavailable"}', values: "0x20" }
      - { series: 'rookery_store_errors_total{instance="bad",class="unavailable"}', values: "0+60x20" }
      - { series: 'rookery_store_errors_total{instance="good",class="full"}', values: "0x20" }
      - { series: 'rookery_store_errors_total{instance="bad",class="full"}', values: "0+1x20" }
      - { series: 'rookery_appends_total{instance="good",outcome="broken"}', values: "0x20" }
      - { series: 'rookery_appends_total{instance="bad",outcome="broken"}', values: "0x13 1x6" }
      - { series: 'rookery_appends_total{instance="good",outcome="fenced"}', values: "0+100x20" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="RookeryRefuses",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryRequestsFail",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryStoreLoses",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryLogBroken",instance="bad"}', value: 1 }

  # The value is there from the server's start on. An alert can see a recorded value one interval late.
  - name: a database with unsafe settings
    interval: 1m
    input_series:
      - { series: 'rookery_store_risk{instance="good",property="commitlog_sync"}', values: "0x5" }
      - { series: 'rookery_store_risk{instance="bad",property="commitlog_sync"}', values: "1x5" }
      - { series: 'rookery_store_risk{instance="bad",property="data_centres"}', values: "0x5" }
    alert_rule_test:
      - alertname: RookeryStoreUnsafe
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: ticket, instance: bad, property: commitlog_sync }
            exp_annotations:
              summary: "The database of bad can lose acknowledged writes because of commitlog_sync"
              action: "At risk are messages; with commitlog_sync on ScyllaDB instead members, deletions and the detection of repeated messages. docs/operate/databases.md describes the required settings and the home data centre. The server's log names the database nodes."

  - name: an overloaded room, guessed passwords, stolen tokens, few file descriptors, a busy CPU and errors
    interval: 1m
    input_series:
      - { series: 'rookery_room_waiting_longest{instance="good"}', values: "100x30" }
      - { series: 'rookery_room_waiting_longest{instance="bad"}', values: "4000x30" }
      - { series: 'rookery_auth_attempts_total{instance="good",proof="password",outcome="accepted"}', values: "0+600x30" }
      - { series: 'rookery_auth_attempts_total{instance="good",proof="password",outcome="refused"}', values: "0+6x30" }
      - { series: 'rookery_auth_attempts_total{instance="bad",proof="password",outcome="refused"}', values: "0+120x30" }
      - { series: 'rookery_auth_attempts_total{instance="good",proof="refresh",outcome="reused"}', values: "0x10 1x19" }
      - { series: 'rookery_auth_attempts_total{instance="bad",proof="refresh",outcome="reused"}', values: "0+1x30" }
      - { series: 'process_open_fds{job="rookery",instance="good"}', values: "100x30" }
      - { series: 'process_open_fds{job="rookery",instance="bad"}', values: "900x30" }
      - { series: 'process_max_fds{job="rookery",instance="good"}', values: "1000x30" }
      - { series: 'process_max_fds{job="rookery",instance="bad"}', values: "1000x30" }
      - { series: 'rookery_runtime_busy_seconds_total{instance="good"}', values: "0+30x30" }
      - { series: 'rookery_runtime_busy_seconds_total{instance="bad"}', values: "0+119x30" }
      - { series: 'rookery_runtime_threads{instance="good"}', values: "2x30" }
      - { series: 'rookery_runtime_threads{instance="bad"}', values: "2x30" }
      - { series: 'rookery_errors_total{instance="good"}', values: "0x30" }
      # A short queue is normal after a restart.
      - { series: 'rookery_reads_waiting{instance="good"}', values: "0x22 900x2 0x5" }
      - { series: 'rookery_reads_waiting{instance="bad"}', values: "40x30" }
      # One error is enough.
      - { series: 'rookery_errors_total{instance="bad"}', values: "0x20 1x10" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="RookeryRoomFlooded",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryPasswordsGuessed",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryTokensReused",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryFewDescriptors",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryReadsWait",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryBusy",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryErrors",instance="bad"}', value: 1 }

  - name: a server can't reach the others
    interval: 1m
    input_series:
      - { series: 'rookery_cluster_isolated{instance="good"}', values: "0x20" }
      - { series: 'rookery_cluster_isolated{instance="bad"}', values: "1x20" }
      - { series: 'rookery_link_up{instance="good",peer="third"}', values: "1x20" }
      - { series: 'rookery_link_up{instance="bad",peer="third"}', values: "0x20" }
      - { series: 'rookery_certificate_expiry_timestamp_seconds{instance="good",purpose="links"}', values: "2000000x20" }
      - { series: 'rookery_certificate_expiry_timestamp_seconds{instance="bad",purpose="links"}', values: "1000000x20" }
      - { series: 'rookery_cluster_members{instance="good",state="ready"}', values: "2x20" }
      - { series: 'rookery_cluster_members{instance="bad",state="ready"}', values: "1x20" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance, peer)
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RookeryIsolated",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryLinkDown",instance="bad",peer="third"}', value: 1 }
          - { labels: '{alertname="RookeryCertificateExpires",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryServersDisagree"}', value: 1 }

  # On `good`, the operator confirms the time soon after the first start.
  - name: a clock is not trusted
    interval: 1m
    input_series:
      - { series: 'rookery_clock_trusted{instance="good"}', values: "0x10 1x20" }
      - { series: 'rookery_clock_trusted{instance="bad"}', values: "0x30" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m, exp_samples: [] }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="RookeryClockNotTrusted",instance="bad"}', value: 1 }

  # On `good`, one recipient of each kind fails.
  - name: mails and notifications are lost
    interval: 1m
    input_series:
      - { series: 'rookery_mails_total{instance="good",outcome="failed"}', values: "0+1x10" }
      - { series: 'rookery_mails_total{instance="bad",outcome="dropped"}', values: "0x5 1x5" }
      - { series: 'rookery_notifications_total{instance="good",outcome="sent"}', values: "0+20x10" }
      - { series: 'rookery_notifications_total{instance="good",outcome="failed"}', values: "0+5x10" }
      - { series: 'rookery_notifications_total{instance="bad",outcome="sent"}', values: "0x10" }
      - { series: 'rookery_notifications_total{instance="bad",outcome="failed"}', values: "0+5x10" }
      - { series: 'rookery_notifications_total{instance="bad",outcome="dropped"}', values: "0x5 1x5" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="RookeryMailsDropped",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryNotificationsDropped",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryNotificationsFail",instance="bad"}', value: 1 }

  # A rolling restart raises no alert.
  - name: a rolling restart
    interval: 1m
    input_series:
      - { series: 'rookery_cluster_members{instance="good",state="ready"}', values: "3 2 3 2 3x10" }
      - { series: 'rookery_cluster_members{instance="bad",state="ready"}', values: "3 3 2 3 3x10" }
      - { series: 'rookery_link_up{instance="good",peer="third"}', values: "1 0 1x10" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: [] }

  # Backups are due every hour. `new` makes its first after 20 minutes, and `manual` has no schedule.
  - name: backups are overdue, were never made, or fail
    interval: 1m
    input_series:
      - { series: 'rookery_backup_interval_seconds{instance="good"}', values: "3600x180" }
      - { series: 'rookery_backup_age_seconds{instance="good"}', values: "0+60x60 0+60x60 0+60x60" }
      - { series: 'rookery_backup_failures_total{instance="good"}', values: "0x10 1x170" }
      - { series: 'rookery_backup_interval_seconds{instance="bad"}', values: "3600x180" }
      - { series: 'rookery_backup_age_seconds{instance="bad"}', values: "0+60x180" }
      - { series: 'rookery_backup_failures_total{instance="bad"}', values: "0x60 1x60 2x60" }
      - { series: 'rookery_backup_interval_seconds{instance="never"}', values: "3600x180" }
      - { series: 'rookery_backup_failures_total{instance="never"}', values: "0x180" }
      - { series: 'rookery_backup_interval_seconds{instance="new"}', values: "3600x180" }
      - { series: 'rookery_backup_age_seconds{instance="new"}', values: "_x20 0+60x60 0+60x60 0+60x40" }
      - { series: 'rookery_backup_age_seconds{instance="manual"}', values: "900000+60x180" }
      - { series: 'rookery_backup_failures_total{instance="manual"}', values: "0x180" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 75m
        exp_samples:
          - { labels: '{alertname="RookeryBackupOverdue",instance="never"}', value: 1 }
          - { labels: '{alertname="RookeryBackupFails",instance="bad"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 160m
        exp_samples:
          - { labels: '{alertname="RookeryBackupOverdue",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryBackupOverdue",instance="never"}', value: 1 }
          - { labels: '{alertname="RookeryBackupFails",instance="bad"}', value: 1 }

  # On `good`, a job succeeds after some attempts, and the operator has dealt with a restore.
  - name: a job keeps failing, and a snapshot was put back
    interval: 1m
    input_series:
      - { series: 'rookery_jobs_backlog{instance="good"}', values: "1x40 0x10 2x30" }
      - { series: 'rookery_jobs_backlog{instance="bad"}', values: "1x30 0 1x50" }
      - { series: 'rookery_recovery_problem{instance="good",problem="restored_at_start"}', values: "1x20 0x60" }
      - { series: 'rookery_recovery_problem{instance="bad",problem="later_backup"}', values: "1x80" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 70m
        exp_samples:
          - { labels: '{alertname="RookeryJobsStuck",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryRecoveryUnfinished",instance="bad"}', value: 1 }
