# Alerts begin while a problem lasts and end soon after it, at the intervals of prometheus.yml. To run:
# promtool test rules deploy/prometheus/timing.test.yml
rule_files: [rules.yml]
evaluation_interval: 15s

tests:
  # From 5m to 9m.
  - name: a database is away for four minutes
    interval: 15s
    input_series:
      - { series: 'rookery_store_errors_total{instance="bad",class="unavailable"}', values: "0x20 150+150x15 2400x60" }
      - { series: 'rookery_refusals_total{instance="bad",code="unavailable"}', values: "0x20 600+600x15 9600x60" }
      - { series: 'rookery_http_requests_total{instance="bad",status="5xx"}', values: "0x20 50+50x15 800x60" }
      - { series: 'rookery_http_requests_total{instance="bad",status="2xx"}', values: "0+50x100" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="1"}', values: "0+10x100" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="10"}', values: "0+10x20 310+110x15 1970+10x60" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="+Inf"}', values: "0+10x20 310+110x15 1970+10x60" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 5m30s, exp_samples: [] }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 6m30s
        exp_samples:
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryRefuses",instance="bad"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 7m30s
        exp_samples:
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryRefuses",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookeryRequestsFail",instance="bad"}', value: 1 }
          - { labels: '{alertname="RookerySlowToAcknowledge",instance="bad"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m30s, exp_samples: [] }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 13m, exp_samples: [] }

  - name: a database that is away for a minute pages nobody afterwards
    interval: 15s
    input_series:
      - { series: 'rookery_store_errors_total{instance="bad",class="unavailable"}', values: "0x20 150+150x3 600x60" }
      - { series: 'rookery_refusals_total{instance="bad",code="unavailable"}', values: "0x20 600+600x3 2400x60" }
      - { series: 'rookery_http_requests_total{instance="bad",status="5xx"}', values: "0x20 50+50x3 200x60" }
      - { series: 'rookery_http_requests_total{instance="bad",status="2xx"}', values: "0+50x100" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="1"}', values: "0+10x100" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="10"}', values: "0+10x20 310+110x3 650+10x60" }
      - { series: 'rookery_ack_seconds_bucket{instance="bad",le="+Inf"}', values: "0+10x20 310+110x3 650+10x60" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[18m])', eval_time: 18m, exp_samples: [] }

  - name: a database fails in bursts
    interval: 15s
    input_series:
      - { series: 'rookery_store_errors_total{instance="bad",class="unknown"}', values: "0x2 30x2 60x2 90x2 120x2 150x2 180x2 210x2 240x2 270x2 300x2 330x2" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 5m15s
        exp_samples:
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 5m30s
        exp_samples:
          - { labels: '{alertname="RookeryStoreFails",instance="bad"}', value: 1 }

  - name: short peaks open no ticket afterwards
    interval: 15s
    input_series:
      - { series: 'rookery_room_waiting_longest{instance="bad"}', values: "0x20 4000x2 0x60" }
      - { series: 'rookery_auth_attempts_total{instance="bad",proof="password",outcome="refused"}', values: "0x20 500+500x3 2000x60" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[20m])', eval_time: 20m, exp_samples: [] }

  # Writes fail from 5m to 7m.
  - name: a full disk is freed
    interval: 15s
    input_series:
      - { series: 'rookery_store_errors_total{instance="bad",class="full"}', values: "0x20 1+1x7 8x40" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 5m30s
        exp_samples:
          - { labels: '{alertname="RookeryStoreLoses",instance="bad"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 9m30s, exp_samples: [] }

  - name: memory is short from 5m to 10m
    interval: 15s
    input_series:
      - { series: 'process_resident_memory_bytes{job="rookery",instance="good"}', values: "800x60" }
      - { series: 'process_resident_memory_bytes{job="rookery",instance="bad"}', values: "500x19 900x19 500x20" }
      - { series: 'rookery_memory_limit_bytes{job="rookery",instance="good"}', values: "1000x60" }
      - { series: 'rookery_memory_limit_bytes{job="rookery",instance="bad"}', values: "1000x60" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 6m, exp_samples: [] }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 7m30s
        exp_samples:
          - { labels: '{alertname="RookeryMemoryLow",instance="bad"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 10m30s, exp_samples: [] }

  # Space is freed at 20m.
  - name: disks are short of space, or fill quickly
    interval: 1m
    input_series:
      - { series: 'rookery_disk_free_bytes{instance="good",folder="store"}', values: "150x25" }
      - { series: 'rookery_disk_free_bytes{instance="low",folder="store"}', values: "80x19 500x5" }
      - { series: 'rookery_disk_free_bytes{instance="filling",folder="store"}', values: "350-10x19 500x5" }
      - { series: 'rookery_disk_free_bytes{instance="full",folder="store"}', values: "10x19 500x5" }
      - { series: 'rookery_disk_size_bytes{instance="good",folder="store"}', values: "1000x25" }
      - { series: 'rookery_disk_size_bytes{instance="low",folder="store"}', values: "1000x25" }
      - { series: 'rookery_disk_size_bytes{instance="filling",folder="store"}', values: "1000x25" }
      - { series: 'rookery_disk_size_bytes{instance="full",folder="store"}', values: "1000x25" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="RookeryDiskLow",instance="low"}', value: 1 }
          - { labels: '{alertname="RookeryDiskLow",instance="full"}', value: 1 }
          - { labels: '{alertname="RookeryDiskAlmostFull",instance="full"}', value: 1 }
          - { labels: '{alertname="RookeryDiskAlmostFull",instance="filling"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 20m30s, exp_samples: [] }

  - name: a server vanishes from 5m to 12m
    interval: 1m
    input_series:
      - { series: 'up{job="rookery",instance="good"}', values: "1x15" }
      - { series: 'up{job="rookery",instance="bad"}', values: "1x4 stale _x6 1x3" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 7m, exp_samples: [] }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 8m30s
        exp_samples:
          - { labels: '{alertname="RookeryVanished",instance="bad"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 12m30s, exp_samples: [] }

  # The first pod comes back with another address. Later the second one is gone for good.
  - name: only the missing pod is named
    interval: 1m
    input_series:
      - { series: 'up{job="rookery",instance="10.0.0.1:9090",pod="rookery-0"}', values: "1x4 stale" }
      - { series: 'up{job="rookery",instance="10.0.0.3:9090",pod="rookery-0"}', values: "_x7 1x80" }
      - { series: 'up{job="rookery",instance="10.0.0.2:9090",pod="rookery-1"}', values: "1x14 stale" }
    promql_expr_test:
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 14m, exp_samples: [] }
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 19m
        exp_samples:
          - { labels: '{alertname="RookeryVanished",instance="rookery-1"}', value: 1 }
      - { expr: 'ALERTS{alertstate="firing"}', eval_time: 76m, exp_samples: [] }

  - name: a server is replaced by one with another address
    interval: 1m
    input_series:
      - { series: 'up{job="rookery",instance="old"}', values: "1x4 stale" }
      - { series: 'up{job="rookery",instance="new"}', values: "_x6 1x10" }
    promql_expr_test:
      - { expr: 'count_over_time(ALERTS{alertstate="firing"}[15m])', eval_time: 15m, exp_samples: [] }

  - name: the only server vanishes
    interval: 1m
    input_series:
      - { series: 'up{job="rookery",instance="bad"}', values: "1x4 stale" }
    promql_expr_test:
      - expr: count(ALERTS{alertstate="firing"}) by (alertname, instance)
        eval_time: 7m30s
        exp_samples:
          - { labels: '{alertname="RookeryAllVanished"}', value: 1 }
