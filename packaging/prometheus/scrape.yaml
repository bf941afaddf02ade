# Add this to prometheus.yml to scrape shoal. Each target is the address in a shoal process's http.bind setting.
scrape_configs:
  - job_name: shoal
    # A sidecar exports metrics for all servers in its HAProxies, and a task exports metrics for its worker. Tasks come
    # and go, so find them with your platform's service discovery (ecs_sd, dns_sd_configs, file_sd_configs).
    static_configs:
      - targets: ["haproxy.internal:7980"]

rule_files:
  - alerts.yaml
