# Defines Prometheus alerts for shoal. Adjust the durations and thresholds as needed. When an alert fires, see
# docs/troubleshooting.md.
groups:
  - name: shoal
    rules:
      - alert: ShoalBlocked
        expr: shoal_blocked{cause!="haproxy"} > 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is blocked: {{ $labels.cause }}"
          description: "Run `shoal status` there for the reason and fix."
  - name: shoal-sidecar
    rules:
      # A process that does not answer has no metrics, so the alert takes its role from the past, and then from itself.
      # If the target has a label `role` of its own, Prometheus renames shoal's to `exported_role`.
      - alert: ShoalSidecarAway
        expr: >-
          up == 0 and on (job, instance) (
            last_over_time(shoal_build_info{role!="task", exported_role!="task"}[1d])
            or ALERTS{alertname="ShoalSidecarAway"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The proxy or sidecar at {{ $labels.instance }} does not answer"
          description: "If it is a proxy, all its routes may be down. If it is gone for good, remove the target."
      - alert: ShoalHAProxyAway
        expr: shoal_haproxy_connected == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot reach HAProxy at {{ $labels.socket }}"
          description: "Servers cannot be added or removed. `shoal status` shows why."
      - alert: ShoalServiceDown
        expr: shoal_service_verdict{verdict="down"}
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.backend }} is down at {{ $labels.instance }}"
          description: "`shoal explain {{ $labels.backend }}` there shows why."
      # This also covers a service that is down for less than 30 s at a time.
      - alert: ShoalServiceDegraded
        expr: >-
          max without (verdict) (shoal_service_verdict{verdict=~"degraded|down"})
          unless on (instance, backend) ALERTS{alertname="ShoalServiceDown", alertstate="firing"}
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.backend }} is degraded at {{ $labels.instance }}"
          description: "`shoal explain {{ $labels.backend }}` there shows why."
      - alert: ShoalServersMissing
        expr: shoal_server_drift > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} servers of {{ $labels.backend }} are missing from rotation"
          description: "`shoal servers {{ $labels.backend }}` shows why."
      - alert: ShoalServersHeld
        expr: shoal_servers{state="held"} > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} servers of {{ $labels.backend }} are held in rotation by the removal floor"
          description: "The tasks may be unhealthy, or gossip may be partitioned. Check `shoal members`."
      # This raises the severity for a service that is not well. The first rate includes the errors of HAProxy itself,
      # and the second the responses that broke off.
      - alert: ShoalBackendErrors
        expr: >-
          (rate(shoal_requests_failed_total[5m]) > 0.05 * rate(shoal_requests_total[5m])
          or rate(shoal_backend_errors_total[5m]) > 0.05 * rate(shoal_backend_requests_total[5m]))
          and on (instance, backend) shoal_service_verdict{verdict=~"degraded|down"}
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "More than 5% of requests to {{ $labels.backend }} fail at {{ $labels.instance }}"
          description: "`shoal servers {{ $labels.backend }}` shows each server's errors, and `shoal doctor` other causes."
      - alert: ShoalServersEjected
        expr: avg_over_time(shoal_servers{state="ejected"}[10m]) > 0.5
        labels: {severity: warning}
        annotations:
          summary: "Servers of {{ $labels.backend }} are ejected repeatedly"
          description: "`shoal servers {{ $labels.backend }}` shows which and why."
      - alert: ShoalShareWithoutTasks
        expr: shoal_share_wanted_ratio > 0 and shoal_share_healthy_tasks == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tag }} has a share of {{ $labels.backend }} but no healthy task"
          description: "The other tasks get its requests. `shoal share {{ $labels.backend }}` shows the rule."
      - alert: ShoalShareNotKept
        expr: >-
          shoal_share_possible_ratio > shoal_share_wanted_ratio + 0.005
          unless on (instance, backend) (shoal_share_wanted_ratio > 0 and shoal_share_healthy_tasks == 0)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.tag }} gets {{ $value | humanizePercentage }} of {{ $labels.backend }}, more than its share"
          description: "`shoal share {{ $labels.backend }}` shows why HAProxy's weights cannot achieve the share."
      - alert: ShoalShareErrors
        expr: rate(shoal_share_failures_total[5m]) > 0.05 * rate(shoal_share_requests_total[5m])
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "More than 5% of requests to {{ $labels.tag }} in {{ $labels.backend }} fail"
          description: "`shoal share {{ $labels.backend }}` compares the groups; a share of 0% rolls a release back."
      - alert: ShoalTableNotCompared
        expr: time() - shoal_last_reconcile_timestamp_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "HAProxy at {{ $labels.socket }} was last reconciled {{ $value | humanizeDuration }} ago"
      - alert: ShoalHAProxyRefuses
        expr: increase(shoal_haproxy_commands_total{result="refused"}[10m]) > 5
        labels: {severity: warning}
        annotations:
          summary: "HAProxy rejects commands at {{ $labels.socket }}"
          description: "`shoal servers` and the log show HAProxy's response."
  - name: shoal-proxy
    rules:
      # A renewal is overdue when the certificate has a sixth of its lifetime left, or 14 days if that is less. A 90-day
      # certificate thus raises the alert 14 days before it expires, and a six-day certificate one day before.
      - alert: ShoalCertificateExpiresSoon
        expr: >-
          shoal_certificate_expiry_timestamp_seconds - time() > 0
          and shoal_certificate_overdue_timestamp_seconds < time()
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The certificate for {{ $labels.host }} expires in {{ $value | humanizeDuration }}"
          description: "Its renewal is overdue. `shoal doctor` at {{ $labels.instance }} names the file or the failed order."
      - alert: ShoalCertificateExpired
        expr: shoal_certificate_expiry_timestamp_seconds <= time()
        labels: {severity: critical}
        annotations:
          summary: "The certificate for {{ $labels.host }} has expired at {{ $labels.instance }}"
          description: "Clients refuse it. `shoal doctor` names the file or the failed order."
      # The delay leaves time for a new host's first order, and for one retry.
      - alert: ShoalCertificateRefused
        expr: shoal_certificate_hosts_refused > 0
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "Clients cannot use HTTPS for {{ $value }} hosts of {{ $labels.instance }}"
          description: "Their certificates are missing or do not verify. `shoal certificates` lists them."
      # The delay of 30 minutes leaves time for the first three retries of an ACME order, which take about 21 minutes.
      - alert: ShoalCertificateOrdersFail
        expr: shoal_acme_hosts_failing > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot order certificates for {{ $value }} hosts"
          description: "`shoal doctor` shows why, and when the next try is. SIGHUP tries again at once."
      - alert: ShoalCertificateFilesRefused
        expr: shoal_certificate_files_refused > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use {{ $value }} certificate files"
          description: "Their last good versions, if any, are still served. `shoal doctor` lists them."
      - alert: ShoalRoutesRefused
        expr: shoal_route_tasks_refused > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} refuses the routes of {{ $value }} tasks"
          description: "`shoal servers` shows each task's reason, and `shoal routes` who owns each route."
  - name: shoal-tokens
    rules:
      # A running task keeps serving after its token has expired, and is refused only when it restarts.
      - alert: ShoalTokenExpires
        expr: shoal_token_expiry_time_seconds - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "Running tasks use the token {{ $labels.token }}, which expires within 14 days or has expired"
          description: "A task that starts with an expired token gets no requests. `shoal token list` shows the date."
      - alert: ShoalTokenRefused
        expr: shoal_token_refused_tasks > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} tasks lack a token that {{ $labels.instance }} accepts"
          description: "`shoal doctor` at {{ $labels.instance }} names the tasks and the reason."
  - name: shoal-gossip
    rules:
      - alert: ShoalUnreachable
        expr: shoal_gossip_reachable == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is unreachable at its advertised address"
      - alert: ShoalMembersFlap
        expr: increase(shoal_member_flaps_total[15m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} sees members flapping between failed and alive"
          description: "Usual causes: UDP packet loss or CPU starvation."
      - alert: ShoalWrongKey
        expr: rate(shoal_gossip_refused_total{reason=~"bad_key|encrypted|not_encrypted|bad_label"}[5m]) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} receives gossip with a different key or label"
  - name: shoal-task
    rules:
      - alert: ShoalTaskNotServed
        expr: >-
          shoal_task_proxies_in_rotation == 0 and on (instance) shoal_worker_up == 1
          unless on (instance) (shoal_task_out_by_hand == 1 or shoal_task_state{state="draining"} == 1)
          unless on (instance) (
            shoal_task_registered == 1 unless on (instance) (
              shoal_members{role="sidecar", status="alive"} or shoal_members{exported_role="sidecar", status="alive"}
            ) > 0)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The worker of {{ $labels.instance }} is ready, but no HAProxy sends it requests"
          description: "`shoal status` on the task shows each sidecar's response, or why etcd lacks its key."
      - alert: ShoalWorkerRestarts
        expr: increase(shoal_worker_restarts_total[10m]) > 3
        labels: {severity: warning}
        annotations:
          summary: "The worker of {{ $labels.instance }} keeps restarting"
      - alert: ShoalWorkerSaturated
        expr: shoal_accept_queue > 0.5 * shoal_accept_queue_limit
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "{{ $value }} connections are queued for the worker of {{ $labels.instance }}"
