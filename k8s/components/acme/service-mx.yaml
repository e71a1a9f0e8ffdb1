# The CA validates the names in the MX records at this address.
apiVersion: v1
kind: Service
metadata:
  name: mailcluster-mx
spec:
  ports:
    - name: redirect
      port: 80
      targetPort: redirect
