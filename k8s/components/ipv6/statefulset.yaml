apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mailcluster
spec:
  template:
    spec:
      containers:
        - name: mailcluster
          env:
            # Repeated because kustomize puts these variables before those of the base, and POD_IP must be defined
            # before it is used.
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: MailCluster__Node__AdvertisedAddress
              value: "[$(POD_IP)]:7000"
            # The listeners of base/mailcluster.json, in the same order.
            - name: MailCluster__Smtp__Bindings__0__Endpoint
              value: "[::]:2525"
            - name: MailCluster__Smtp__Bindings__1__Endpoint
              value: "[::]:2587"
            - name: MailCluster__Smtp__Bindings__2__Endpoint
              value: "[::]:2465"
            - name: MailCluster__Pop3__Bindings__0__Endpoint
              value: "[::]:2110"
            - name: MailCluster__Pop3__Bindings__1__Endpoint
              value: "[::]:2995"
            - name: MailCluster__Imap__Bindings__0__Endpoint
              value: "[::]:2143"
            - name: MailCluster__Imap__Bindings__1__Endpoint
              value: "[::]:2993"
            - name: MailCluster__Sieve__Bindings__0__Endpoint
              value: "[::]:4190"
            - name: MailCluster__Web__Bindings__0__Endpoint
              value: "[::]:8443"
            - name: MailCluster__Web__Bindings__1__Endpoint
              value: "[::]:8081"
            - name: MailCluster__Cluster__Endpoint
              value: "[::]:7000"
            - name: MailCluster__Http__Endpoint
              value: "[::]:8080"
