# The objects that all overlays share. Apply an overlay, which sets the image, sizes and names, and not this directory.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: mailcluster
labels:
  - pairs:
      app.kubernetes.io/part-of: mailcluster
resources:
  - namespace.yaml
  - serviceaccount.yaml
  - statefulset.yaml
  - service-links.yaml
  - service-mx.yaml
  - service-clients.yaml
  - poddisruptionbudget.yaml
  - horizontalpodautoscaler.yaml
  - networkpolicy.yaml
# The ConfigMap's name includes a hash of its content, so a changed configuration causes a rolling update.
configMapGenerator:
  - name: mailcluster-config
    files:
      - mailcluster.json
