# Only one node at a time can be evicted, and it drains first. A pod that is not ready can always be evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mailcluster
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: mailcluster
