# Tests shoal's Prometheus alerting rules. test_look.py runs this file with `promtool test rules`.
rule_files: [../../../../packaging/prometheus/alerts.yaml]
tests:
  - name: a release that goes well, with tasks on standby
    interval: 1m
    input_series:
      - {series: 'shoal_servers{instance="a",socket="s",backend="web",state="serving"}', values: 3x10}
      - {series: 'shoal_servers{instance="a",socket="s",backend="web",state="standby"}', values: 2x10}
      - {series: 'shoal_share_wanted_ratio{instance="a",backend="web",tag="v=2"}', values: 0.05x10}
      - {series: 'shoal_share_possible_ratio{instance="a",backend="web",tag="v=2"}', values: 0.052x10}
      - {series: 'shoal_share_healthy_tasks{instance="a",backend="web",tag="v=2"}', values: 1x10}
      - {series: 'shoal_share_requests_total{instance="a",backend="web",tag="v=2"}', values: 0+100x4 0+100x5}
      - {series: 'shoal_share_failures_total{instance="a",backend="web",tag="v=2"}', values: 0+1x4 0+1x5}
      - {series: 'shoal_share_wanted_ratio{instance="a",backend="web",tag="v=3"}', values: 0x10}
      - {series: 'shoal_share_possible_ratio{instance="a",backend="web",tag="v=3"}', values: 0x10}
      - {series: 'shoal_share_healthy_tasks{instance="a",backend="web",tag="v=3"}', values: 0x10}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 8m, exp_samples: []}

  - name: a share without tasks is one alert, although the others get too much
    interval: 1m
    input_series:
      - {series: 'shoal_share_wanted_ratio{instance="a",backend="web",tag="v=2"}', values: 0.05x10}
      - {series: 'shoal_share_possible_ratio{instance="a",backend="web",tag="v=2"}', values: 0x10}
      - {series: 'shoal_share_healthy_tasks{instance="a",backend="web",tag="v=2"}', values: 0x10}
      - {series: 'shoal_share_wanted_ratio{instance="a",backend="web",tag="others"}', values: 0.95x10}
      - {series: 'shoal_share_possible_ratio{instance="a",backend="web",tag="others"}', values: 1x10}
      - {series: 'shoal_share_healthy_tasks{instance="a",backend="web",tag="others"}', values: 3x10}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 4m, exp_samples: []}
      - expr: count by (alertname, tag) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="ShoalShareWithoutTasks",tag="v=2"}', value: 1}]

  - name: the weights cannot give a share
    interval: 1m
    input_series:
      - {series: 'shoal_share_wanted_ratio{instance="a",backend="web",tag="v=2"}', values: 0.01x10}
      - {series: 'shoal_share_possible_ratio{instance="a",backend="web",tag="v=2"}', values: 0.25x10}
      - {series: 'shoal_share_healthy_tasks{instance="a",backend="web",tag="v=2"}', values: 1x10}
    alert_rule_test:
      - alertname: ShoalShareNotKept
        eval_time: 8m
        exp_alerts:
          - exp_labels: {instance: a, backend: web, tag: v=2, severity: warning}
            exp_annotations:
              summary: v=2 gets 25% of web, more than its share
              description: "`shoal share web` shows why HAProxy's weights cannot achieve the share."

  - name: a canary fails a fifth of its requests, too few for an alert about the backend
    interval: 1m
    input_series:
      - {series: 'shoal_backend_requests_total{instance="a",socket="s",backend="web"}', values: 0+2000x10}
      - {series: 'shoal_backend_errors_total{instance="a",socket="s",backend="web"}', values: 0+20x10}
      - {series: 'shoal_share_requests_total{instance="a",backend="web",tag="v=2"}', values: 0+100x10}
      - {series: 'shoal_share_failures_total{instance="a",backend="web",tag="v=2"}', values: 0+20x10}
    promql_expr_test:
      - expr: count by (alertname, tag) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples: [{labels: '{alertname="ShoalShareErrors",tag="v=2"}', value: 1}]

  - name: a service that is down is one alert, many short outages are a warning, and one or a maintenance is none
    interval: 15s
    input_series:
      - {series: 'shoal_service_verdict{instance="a",backend="dead",verdict="down"}', values: 1x40}
      - {series: 'shoal_service_verdict{instance="a",backend="restarts",verdict="down"}', values: _x10 1 stale}
      - {series: 'shoal_service_verdict{instance="a",backend="maintained",verdict="maintenance"}', values: 1x40}
      - series: 'shoal_service_verdict{instance="a",backend="flaps",verdict="down"}'
        values: 1 stale _x6 1 stale _x6 1 stale _x6 1 stale
      - series: 'shoal_service_verdict{instance="a",backend="flaps",verdict="degraded"}'
        values: _ 1x6 stale 1x6 stale 1x6 stale
    promql_expr_test:
      - expr: count by (alertname, backend) (count_over_time(ALERTS{alertstate="firing"}[10m]))
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="ShoalServiceDown",backend="dead"}', value: 1}
          - {labels: '{alertname="ShoalServiceDegraded",backend="flaps"}', value: 1}

  # promtool's clock starts at 0. The timestamp 432600 is five days after the evaluation at 10 minutes.
  - name: five days left are fine for a six-day certificate, and too few for one of 90 days
    interval: 1m
    input_series:
      - {series: 'shoal_certificate_expiry_timestamp_seconds{instance="a",host="short"}', values: 432600x10}
      - {series: 'shoal_certificate_overdue_timestamp_seconds{instance="a",host="short"}', values: 346200x10}
      - {series: 'shoal_certificate_expiry_timestamp_seconds{instance="a",host="long"}', values: 432600x10}
      - {series: 'shoal_certificate_overdue_timestamp_seconds{instance="a",host="long"}', values: -777000x10}
    alert_rule_test:
      - alertname: ShoalCertificateExpiresSoon
        eval_time: 10m
        exp_alerts:
          - exp_labels: {instance: a, host: long, severity: warning}
            exp_annotations:
              summary: The certificate for long expires in 5d 0h 0m 0s
              description: "Its renewal is overdue. `shoal doctor` at a names the file or the failed order."

  - name: a certificate of two hours is not renewed, expires, and is replaced
    interval: 1m
    input_series:
      - {series: 'shoal_certificate_expiry_timestamp_seconds{instance="a",host="h"}', values: 7200x129 15000x10}
      - {series: 'shoal_certificate_overdue_timestamp_seconds{instance="a",host="h"}', values: 6000x129 13800x10}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 99m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 110m
        exp_samples: [{labels: '{alertname="ShoalCertificateExpiresSoon"}', value: 1}]
      - expr: count by (alertname, severity) (ALERTS{alertstate="firing"})
        eval_time: 121m
        exp_samples: [{labels: '{alertname="ShoalCertificateExpired",severity="critical"}', value: 1}]
      - {expr: ALERTS, eval_time: 131m, exp_samples: []}

  - name: a token in use is an alert from 14 days before its expiry until its last task has gone
    interval: 1m
    input_series:
      # The first token expires 14 days and 10 minutes after the test's start, and the second one in 90 days.
      - {series: 'shoal_token_expiry_time_seconds{token="soon"}', values: 1210200x40}
      - {series: 'shoal_token_expiry_time_seconds{token="later"}', values: 7776000x40}
      - {series: 'shoal_token_expiry_time_seconds{token="expired"}', values: 0x20 stale}
    promql_expr_test:
      - expr: count by (alertname, token) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: [{labels: '{alertname="ShoalTokenExpires",token="expired"}', value: 1}]
      - expr: count by (alertname, token) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: [{labels: '{alertname="ShoalTokenExpires",token="soon"}', value: 1}]

  - name: tasks without a suitable token are an alert only if they stay
    interval: 1m
    input_series:
      - {series: 'shoal_token_refused_tasks{instance="recovers"}', values: 0 2 2 0x20}
      - {series: 'shoal_token_refused_tasks{instance="stuck"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[20m]))
        eval_time: 20m
        exp_samples: [{labels: '{alertname="ShoalTokenRefused",instance="stuck"}', value: 1}]

  - name: failed orders, refused files and refused routes are alerts only if they last
    interval: 1m
    input_series:
      - {series: 'shoal_acme_hosts_failing{instance="recovers"}', values: 1x21 0x20}
      - {series: 'shoal_certificate_files_refused{instance="recovers"}', values: 0x23 1 1 0x20}
      - {series: 'shoal_route_tasks_refused{instance="recovers"}', values: 0x23 3 3 0x20}
      - {series: 'shoal_acme_hosts_failing{instance="stuck"}', values: 1x40}
      - {series: 'shoal_certificate_files_refused{instance="stuck"}', values: 1x40}
      - {series: 'shoal_certificate_hosts_refused{instance="stuck"}', values: 1x40}
      - {series: 'shoal_certificate_hosts_refused{instance="ordering"}', values: 1x5 0x35}
      - {series: 'shoal_route_tasks_refused{instance="stuck"}', values: 3x40}
    promql_expr_test:
      - expr: count by (alertname, instance) (count_over_time(ALERTS{alertstate="firing"}[40m]))
        eval_time: 40m
        exp_samples:
          - {labels: '{alertname="ShoalCertificateOrdersFail",instance="stuck"}', value: 1}
          - {labels: '{alertname="ShoalCertificateFilesRefused",instance="stuck"}', value: 1}
          - {labels: '{alertname="ShoalCertificateRefused",instance="stuck"}', value: 1}
          - {labels: '{alertname="ShoalRoutesRefused",instance="stuck"}', value: 1}
