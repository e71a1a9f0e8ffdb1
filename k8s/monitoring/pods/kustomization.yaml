# A PodMonitor for the Prometheus Operator. Add "- ../../monitoring/pods" to the resources of an overlay. Use either
# this or ../service.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - podmonitor.yaml
