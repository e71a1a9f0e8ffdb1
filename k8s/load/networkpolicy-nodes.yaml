# Adds to the nodes' own policy, which admits only Prometheus to the HTTP endpoint. The generators create their users
# there, and read the queue and the metrics.
#
# Remove this file from kustomization.yaml if the nodes have no policy of their own (networkPolicy.enabled=false in the
# chart). As their only policy, it would close all other ports.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mailcluster-load-admin
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mailcluster
  policyTypes: ["Ingress"]
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: mailcluster-load
      ports:
        - port: http
