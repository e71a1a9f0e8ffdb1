# For a cluster whose pods have IPv6 addresses. Add "components: [../../components/ipv6]" to an overlay.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
