# Used by docker-compose.yml. On Kubernetes the pods carry the annotations prometheus.io/scrape, port and path.
global:
  scrape_interval: 15s
  evaluation_interval: 15s
rule_files:
  - mailcluster.rules.yml
scrape_configs:
  - job_name: mailcluster
    metrics_path: /metrics
    static_configs:
      - targets: ["node1:8080", "node2:8080", "node3:8080"]
  - job_name: prometheus
    static_configs:
      - targets: ["localhost:9090"]
