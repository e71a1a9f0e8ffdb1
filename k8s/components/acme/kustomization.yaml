# Orders certificates by ACME (docs/tls.md). Set the CA and your address in statefulset.yaml.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
  - path: service-mx.yaml
