# The service for mail clients: submission, IMAP, POP3, ManageSieve and the web.
apiVersion: v1
kind: Service
metadata:
  name: mailcluster-clients
spec:
  type: LoadBalancer
  # Local keeps the client's IP address, which the limits depend on, and avoids an extra network hop.
  externalTrafficPolicy: Local
  selector:
    app.kubernetes.io/name: mailcluster
  ports:
    - name: submission
      port: 587
      targetPort: submission
    - name: submissions
      port: 465
      targetPort: submissions
    - name: pop3
      port: 110
      targetPort: pop3
    - name: pop3s
      port: 995
      targetPort: pop3s
    - name: imap
      port: 143
      targetPort: imap
    - name: imaps
      port: 993
      targetPort: imaps
    - name: sieve
      port: 4190
      targetPort: sieve
    - name: web
      port: 443
      targetPort: web
    - name: redirect
      port: 80
      targetPort: redirect
