# Recording rules and alerts. Each alert compares recorded series with a threshold, so that you can plot both. Severity
# `page` needs action now; `ticket` can wait until working hours. Needs Prometheus 2.42, and a scrape at least every minute.
#
# An average over minutes stays high after a problem has ended. So an alert on one also needs the series `:now`, which covers
# only the last two scrapes. The average, with an `offset`, shows that the problem is not new.
#
# All rules are in one group, which Prometheus evaluates in order. From another group an alert might see `:now` one interval
# late, and fire after its problem has ended.
groups:
  - name: rookery
    rules:
      - record: instance:rookery_up:now
        expr: up{job="rookery"}
      # On Kubernetes a server keeps the name of its pod, but not its address.
      - record: instance:rookery_target:now
        expr: count by (instance) (label_replace(up{job="rookery"}, "instance", "$1", "pod", "(.+)"))
      - record: instance:rookery_target:max1h
        expr: max_over_time(instance:rookery_target:now[1h])
      - record: job:rookery_targets:now
        expr: count(up{job="rookery"})
      - record: job:rookery_targets:max1d
        expr: max_over_time(job:rookery_targets:now[1d])
      - record: instance:rookery_ack_seconds:p99
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(rookery_ack_seconds_bucket[5m])))
      - record: instance:rookery_ack_seconds:p99_now
        expr: histogram_quantile(0.99, sum by (instance, le) (irate(rookery_ack_seconds_bucket[2m])))
      - record: instance:rookery_append_seconds:p99
        expr: histogram_quantile(0.99, sum by (instance, le) (rate(rookery_append_seconds_bucket[5m])))
      - record: instance:rookery_append_seconds:p99_now
        expr: histogram_quantile(0.99, sum by (instance, le) (irate(rookery_append_seconds_bucket[2m])))
      - record: instance:rookery_refusals_busy:rate5m
        expr: sum by (instance) (rate(rookery_refusals_total{code=~"overloaded|unavailable|internal"}[5m]))
      - record: instance:rookery_refusals_busy:now
        expr: sum by (instance) (irate(rookery_refusals_total{code=~"overloaded|unavailable|internal"}[2m]))
      - record: instance:rookery_http_failures:ratio5m
        expr: >-
          sum by (instance) (rate(rookery_http_requests_total{status="5xx"}[5m]))
          / sum by (instance) (rate(rookery_http_requests_total[5m]))
      - record: instance:rookery_http_failures:now
        expr: >-
          sum by (instance) (irate(rookery_http_requests_total{status="5xx"}[2m]))
          / sum by (instance) (irate(rookery_http_requests_total[2m]))
      - record: instance:rookery_store_errors:rate5m
        expr: sum by (instance) (rate(rookery_store_errors_total{class=~"unavailable|unknown"}[5m]))
      - record: instance:rookery_store_errors:now
        expr: sum by (instance) (irate(rookery_store_errors_total{class=~"unavailable|unknown"}[2m]))
      - record: instance:rookery_store_lost:increase15m
        expr: sum by (instance, class) (increase(rookery_store_errors_total{class=~"full|corrupt"}[15m]))
      - record: instance:rookery_store_full:increase2m
        expr: sum by (instance, class) (increase(rookery_store_errors_total{class="full"}[2m]))
      - record: instance:rookery_store_risk:now
        expr: max by (instance, property) (rookery_store_risk)
      - record: instance:rookery_appends_broken:increase15m
        expr: sum by (instance) (increase(rookery_appends_total{outcome="broken"}[15m]))
      - record: instance:rookery_room_waiting_longest:max5m
        expr: max_over_time(rookery_room_waiting_longest[5m])
      - record: instance:rookery_room_waiting_longest:now
        expr: rookery_room_waiting_longest
      - record: instance:rookery_password_failures:rate10m
        expr: sum by (instance) (rate(rookery_auth_attempts_total{proof="password",outcome=~"refused|throttled"}[10m]))
      - record: instance:rookery_password_failures:now
        expr: sum by (instance) (irate(rookery_auth_attempts_total{proof="password",outcome=~"refused|throttled"}[2m]))
      - record: instance:rookery_tokens_reused:increase1h
        expr: sum by (instance) (increase(rookery_auth_attempts_total{proof="refresh",outcome="reused"}[1h]))
      - record: instance:rookery_reads_waiting:max
        expr: max by (instance) (rookery_reads_waiting)
      - record: instance:rookery_open_fds:ratio
        expr: process_open_fds{job="rookery"} / process_max_fds{job="rookery"}
      - record: instance:rookery_memory:ratio
        expr: process_resident_memory_bytes{job="rookery"} / rookery_memory_limit_bytes
      - record: instance:rookery_disk_free:ratio
        expr: rookery_disk_free_bytes / rookery_disk_size_bytes
      - record: instance:rookery_disk_free_in_2h:bytes
        expr: predict_linear(rookery_disk_free_bytes[30m], 2 * 3600)
      - record: instance:rookery_runtime_busy:ratio5m
        expr: rate(rookery_runtime_busy_seconds_total[5m]) / rookery_runtime_threads
      - record: instance:rookery_errors:increase15m
        expr: sum by (instance) (increase(rookery_errors_total[15m]))
      - record: instance:rookery_cluster_isolated:now
        expr: rookery_cluster_isolated
      - record: instance:rookery_certificate_left:seconds
        expr: rookery_certificate_expiry_timestamp_seconds - time()
      - record: instance:rookery_clock_trusted:now
        expr: rookery_clock_trusted
      - record: instance:rookery_mails_dropped:increase15m
        expr: sum by (instance) (increase(rookery_mails_total{outcome="dropped"}[15m]))
      - record: instance:rookery_notifications_dropped:increase15m
        expr: sum by (instance) (increase(rookery_notifications_total{outcome="dropped"}[15m]))
      - record: instance:rookery_notifications_failed:excess15m
        expr: >-
          sum by (instance) (increase(rookery_notifications_total{outcome="failed"}[15m]))
          - sum by (instance) (increase(rookery_notifications_total{outcome="sent"}[15m]))
      # In intervals of the schedule: infinite before the first backup, and 0 without a schedule.
      - record: instance:rookery_backup_age:ratio
        expr: >-
          max by (instance) (rookery_backup_age_seconds / rookery_backup_interval_seconds)
          or max by (instance) (rookery_backup_interval_seconds * Inf)
          or max by (instance) (rookery_backup_failures_total * 0)
      - record: instance:rookery_backup_failures:increase1h
        expr: sum by (instance) (increase(rookery_backup_failures_total[1h]))
      - record: instance:rookery_recovery_problem:now
        expr: max by (instance, problem) (rookery_recovery_problem)
      # A failing job is not counted while its next attempt runs.
      - record: instance:rookery_jobs_backlog:max5m
        expr: max by (instance) (max_over_time(rookery_jobs_backlog[5m]))
      - record: instance:rookery_link_up:now
        expr: min by (instance, peer) (rookery_link_up)
      - record: job:rookery_cluster_ready:spread
        expr: max(rookery_cluster_members{state="ready"}) - min(rookery_cluster_members{state="ready"})

      - alert: RookeryDown
        expr: instance:rookery_up:now == 0
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is down"
          action: "Check that the process runs, and read the end of its log. Clients reconnect to the other servers by themselves."
      # Not if another server has taken its place.
      - alert: RookeryVanished
        expr: >-
          instance:rookery_target:max1h unless instance:rookery_target:now
          unless on () job:rookery_targets:now >= max_over_time(job:rookery_targets:now[1h])
        for: 3m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} is no longer among the targets of Prometheus"
          action: "Check why its pod or machine is gone. If you have removed it on purpose, do nothing: this ends after an hour."
      - alert: RookeryAllVanished
        expr: job:rookery_targets:max1d unless job:rookery_targets:now
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "No server is among the targets of Prometheus, so no other alert can fire"
          action: "Check that servers run, then the service discovery of Prometheus."
      - alert: RookerySlowToAcknowledge
        expr: instance:rookery_ack_seconds:p99_now > 1 and instance:rookery_ack_seconds:p99 offset 2m > 1
        keep_firing_for: 1m
        labels: { severity: page }
        annotations:
          summary: "1 % of the messages on {{ $labels.instance }} wait more than {{ $value | humanizeDuration }} for their acknowledgement"
          action: "If appends are slow too, check the disk or the database; otherwise the CPU and the links between servers."
      - alert: RookerySlowToAppend
        expr: instance:rookery_append_seconds:p99_now > 0.5 and instance:rookery_append_seconds:p99 offset 5m > 0.5
        keep_firing_for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "1 % of the appends on {{ $labels.instance }} take more than {{ $value | humanizeDuration }}"
          action: "Check the disk, or the load and compactions of the database."
      - alert: RookeryRefuses
        expr: instance:rookery_refusals_busy:now > 1 and instance:rookery_refusals_busy:rate5m offset 1m > 1
        keep_firing_for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} requests per second because of server-side problems"
          action: "The label `code` of rookery_refusals_total names the reason: overloaded, unavailable (database) or internal (see the log)."
      - alert: RookeryReadsWait
        expr: instance:rookery_reads_waiting:max > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "GET requests have been waiting for their turn on {{ $labels.instance }} for five minutes"
          action: "Check rookery_store_read_seconds. If the database is fast, one user or backend sends more requests at once than it may run."
      - alert: RookeryRequestsFail
        expr: instance:rookery_http_failures:now > 0.01 and instance:rookery_http_failures:ratio5m offset 2m > 0.01
        keep_firing_for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.instance }} fail"
          action: "Read the errors in the log."
      - alert: RookeryStoreFails
        expr: instance:rookery_store_errors:now > 0.1 and instance:rookery_store_errors:rate5m offset 1m > 0.1
        keep_firing_for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has failing database requests"
          action: "Repair the database; the servers then continue by themselves. No acknowledged message is lost."
      - alert: RookeryStoreLoses
        expr: instance:rookery_store_lost:increase15m > 0 unless instance:rookery_store_full:increase2m == 0
        labels: { severity: page }
        annotations:
          summary: "The database of {{ $labels.instance }} is {{ $labels.class }}"
          action: "full: free disk space. corrupt: stop the server, keep a copy of the database, and restore the last backup."
      - alert: RookeryStoreUnsafe
        expr: instance:rookery_store_risk:now == 1
        labels: { severity: ticket }
        annotations:
          summary: "The database of {{ $labels.instance }} can lose acknowledged writes because of {{ $labels.property }}"
          action: "At risk are messages; with commitlog_sync on ScyllaDB instead members, deletions and the detection of repeated messages. docs/operate/databases.md describes the required settings and the home data centre. The server's log names the database nodes."
      - alert: RookeryLogBroken
        expr: instance:rookery_appends_broken:increase15m > 0
        labels: { severity: page }
        annotations:
          summary: "A room on {{ $labels.instance }} has stopped because its log is inconsistent"
          action: "Report a bug, and keep the server's log and a copy of the database for it."
      - alert: RookeryRoomFlooded
        expr: instance:rookery_room_waiting_longest:now > 2048 and instance:rookery_room_waiting_longest:max5m offset 2m > 2048
        keep_firing_for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value }} messages are queued for one room on {{ $labels.instance }}"
          action: "The room refuses messages at the limit `[rooms] waiting`, 4,096 by default. Usually the database is slow."
      - alert: RookeryPasswordsGuessed
        expr: instance:rookery_password_failures:now > 1 and instance:rookery_password_failures:rate10m offset 2m > 1
        keep_firing_for: 1m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanize }} failed password sign-ins per second on {{ $labels.instance }}"
          action: "`rookery admin audit --action session.refused` lists IP addresses and user names."
      - alert: RookeryTokensReused
        expr: instance:rookery_tokens_reused:increase1h > 5
        labels: { severity: ticket }
        annotations:
          summary: "Used refresh tokens are presented again on {{ $labels.instance }}: they may be stolen"
          action: "The affected sign-ins were ended. `rookery admin audit --action session.token_reused` lists the users."
      - alert: RookeryFewDescriptors
        expr: instance:rookery_open_fds:ratio > 0.8
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its file descriptors"
          action: "Raise the service's limit: each connection needs one."
      - alert: RookeryMemoryLow
        expr: instance:rookery_memory:ratio > 0.85
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory that it may have"
          action: "rookery_memory_bytes shows what for. Raise the limit or add a server, before the kernel ends the process."
      - alert: RookeryDiskLow
        expr: instance:rookery_disk_free:ratio < 0.1
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the disk for {{ $labels.folder }} on {{ $labels.instance }} is free"
          action: "Enlarge the disk, or set a retention. `rookery admin files` shows whose files take most space."
      - alert: RookeryDiskAlmostFull
        expr: >-
          instance:rookery_disk_free:ratio < 0.02
          or instance:rookery_disk_free:ratio < 0.2 and instance:rookery_disk_free_in_2h:bytes < 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "The disk for {{ $labels.folder }} on {{ $labels.instance }} is almost full, or will be within two hours"
          action: "Free space now. While the disk is full, the server refuses messages or uploads."
      - alert: RookeryBackupOverdue
        expr: instance:rookery_backup_age:ratio > 1.5
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has no recent backup"
          action: "Run `rookery admin back-up-now`, which prints the reason if it fails. A server without an account makes no backup."
      - alert: RookeryBackupFails
        expr: instance:rookery_backup_failures:increase1h > 0
        labels: { severity: ticket }
        annotations:
          summary: "A backup of {{ $labels.instance }} has failed"
          action: "Its log has the reason. Check the destination and the free disk space, then run `rookery admin back-up-now`."
      - alert: RookeryRecoveryUnfinished
        expr: instance:rookery_recovery_problem:now == 1
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} runs with an earlier state of its data: {{ $labels.problem }}"
          action: "Revoked access may work again, or files may be missing. Health on the administrators' page and docs/operate/backup.md have the steps."
      - alert: RookeryJobsStuck
        expr: instance:rookery_jobs_backlog:max5m > 0
        for: 1h
        labels: { severity: ticket }
        annotations:
          summary: "Background jobs on {{ $labels.instance }} have been overdue or failing for an hour"
          action: "An erasure may be unfinished. Look for `a job has failed` in the log, which names the job and the reason."
      - alert: RookeryBusy
        expr: instance:rookery_runtime_busy:ratio5m > 0.9
        for: 10m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has almost no free CPU"
          action: "Add CPUs or servers. `rookery admin profile` shows what uses the CPU."
      - alert: RookeryErrors
        expr: instance:rookery_errors:increase15m > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has logged {{ $value | humanize }} errors"
          action: "Read them in its log. The label `target` of rookery_problems_total names the module."
      - alert: RookeryIsolated
        expr: instance:rookery_cluster_isolated:now == 1
        for: 1m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} is cut off from most other servers, and claims no rooms"
          action: "Check the network between the servers, then the CPU load of the machine."
      - alert: RookeryLinkDown
        expr: instance:rookery_link_up:now == 0
        for: 2m
        labels: { severity: page }
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.peer }}"
          action: "Check the network, the link port and the certificates. docs/reference/cluster-failures.md describes what clients notice."
      - alert: RookeryCertificateExpires
        expr: instance:rookery_certificate_left:seconds < 14 * 86400
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }} for {{ $labels.purpose }} expires in {{ $value | humanizeDuration }}"
          action: "Replace its files; servers notice it. docs/operate/cluster.md has the steps for the links between servers."
      - alert: RookeryClockNotTrusted
        expr: instance:rookery_clock_trusted:now == 0
        for: 15m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not trust its clock, and deletes nothing for age"
          action: "Check the date on its machine. Correct it, or run `rookery admin confirm-time` if it is right: see docs/operate/retention.md."
      - alert: RookeryMailsDropped
        expr: instance:rookery_mails_dropped:increase15m > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has given up mails"
          action: "Check the mail server. Users have to ask for their links again, and invitations have to be sent again."
      - alert: RookeryNotificationsDropped
        expr: instance:rookery_notifications_dropped:increase15m > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} has given up push notifications"
          action: "Its log has the reason. Check outgoing port 443 and the CA certificates, or raise `outbound.requests_per_host_per_second`."
      # Single browsers fail all the time.
      - alert: RookeryNotificationsFail
        expr: instance:rookery_notifications_failed:excess15m > 10
        labels: { severity: ticket }
        annotations:
          summary: "Most push notifications of {{ $labels.instance }} fail"
          action: "Its log has the responses. Check `push.contact`."
      - alert: RookeryServersDisagree
        expr: job:rookery_cluster_ready:spread > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "Servers disagree on how many of them are ready"
          action: "Run `rookery admin nodes` on each server and compare."
