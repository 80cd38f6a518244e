# Runs with: prometheus --config.file=prometheus.yml
global:
  scrape_interval: 10s
rule_files: [alerts.yml]
scrape_configs:
  - job_name: rxraft
    static_configs:
      - targets: ['127.0.0.1:7101', '127.0.0.1:7102', '127.0.0.1:7103']
    # For nodes with certificates, after: rxraft certs … --client prometheus=metrics
    # scheme: https
    # tls_config:
    #   ca_file: certs/prometheus/ca.pem
    #   cert_file: certs/prometheus/node.pem
    #   key_file: certs/prometheus/node.key
