# Gives each pod a DNS name, even while it is not ready. The names are for people and tools; nodes connect to each other
# by IP address.
apiVersion: v1
kind: Service
metadata:
  name: mailcluster-links
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: mailcluster
  ports:
    - name: links
      port: 7000
      targetPort: links
