# The service for incoming mail. MX records point to its address.
apiVersion: v1
kind: Service
metadata:
  name: mailcluster-mx
spec:
  type: LoadBalancer
  # Local keeps the client's IP address, which the limits depend on, and avoids an extra network hop.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: mailcluster
  ports:
    - name: smtp
      port: 25
      targetPort: smtp
