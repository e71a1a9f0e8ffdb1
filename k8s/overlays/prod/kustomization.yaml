# A production cluster with certificates, mutual TLS and host names. Set your registry, names and sizes here.
#   kubectl apply --kustomize k8s/overlays/prod
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mailcluster
resources:
  - ../../base
# Optional parts; see docs/kubernetes.md. A new cluster should have a master key.
# components:
#   - ../../components/master-key
#   - ../../components/acme
#   - ../../components/ipv6
#   - ../../components/autoscale-by-load
images:
  - name: mailcluster
    newName: registry.example.net/mail/mailcluster
    newTag: 0.10.0
patches:
  - path: statefulset.yaml
  - path: horizontalpodautoscaler.yaml
