# For kind, minikube or k3d: one node with a self-signed certificate, and no autoscaler or load balancer.
#   kubectl apply --kustomize k8s/overlays/dev
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mailcluster-dev
resources:
  - ../../base
images:
  - name: mailcluster
    newTag: 0.10.0
replicas:
  - name: mailcluster
    count: 1
patches:
  - path: horizontalpodautoscaler.yaml
  - path: poddisruptionbudget.yaml
  - path: namespace.yaml
  - path: service-mx.yaml
  - path: service-clients.yaml
  - path: statefulset.yaml
