# Encrypts the secrets in the database under the key in the secret mailcluster-master-key (docs/kubernetes.md).
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - path: statefulset.yaml
