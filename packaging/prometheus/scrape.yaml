# Add this to prometheus.yml to scrape shoal. Each target is the address in a shoal process's http.bind setting.
scrape_configs:
  - job_name: shoal
    # `shoal sidecar` exports metrics for the servers in its HAProxies, and `shoal task` for the server that it runs.
    # Tasks come and go, so find them with your platform's service discovery (ecs_sd, dns_sd_configs, file_sd_configs).
    static_configs:
      - targets: ["haproxy.internal:7980"]

rule_files:
  - alerts.yaml
