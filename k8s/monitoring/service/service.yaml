apiVersion: v1
kind: Service
metadata:
  name: mailcluster-metrics
  labels:
    app.kubernetes.io/name: mailcluster
    app.kubernetes.io/component: metrics
spec:
  clusterIP: None
  # Also scrape nodes that are not ready, such as those that are draining or have lost the database.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: mailcluster
  ports:
    - name: http
      port: 8080
      targetPort: http
