# An alternative to ../pods for a Prometheus Operator that selects only ServiceMonitors. It adds the service that a
# ServiceMonitor needs.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - service.yaml
  - servicemonitor.yaml
