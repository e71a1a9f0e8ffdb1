apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mailcluster
spec:
  template:
    spec:
      # Two nodes never run on one machine. A pod stays pending until a machine is free.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: mailcluster
      containers:
        - name: mailcluster
          env:
            # Repeated because kustomize puts these variables before those of the base, and POD_NAME must be defined
            # before it is used.
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # The name appears in SMTP greetings and Received headers, so it should resolve.
            - name: MailCluster__Node__Name
              value: $(POD_NAME).mx.example.net
            - name: MailCluster__Tls__SelfSignedFallback
              value: "false"
            - name: MailCluster__Tls__Certificates__0__CertificateFile
              value: /run/mailcluster/tls/tls.crt
            - name: MailCluster__Tls__Certificates__0__KeyFile
              value: /run/mailcluster/tls/tls.key
            - name: MailCluster__Cluster__MutualTls
              value: "true"
            - name: MailCluster__Cluster__CertificateFile
              value: /run/mailcluster/links/tls.crt
            - name: MailCluster__Cluster__KeyFile
              value: /run/mailcluster/links/tls.key
            - name: MailCluster__Cluster__CaFile
              value: /run/mailcluster/links/ca.crt
          resources:
            requests:
              cpu: "4"
              memory: 4Gi
            limits:
              memory: 8Gi
          volumeMounts:
            - name: tls
              mountPath: /run/mailcluster/tls
              readOnly: true
            - name: links
              mountPath: /run/mailcluster/links
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: mailcluster-tls
            defaultMode: 0440
        - name: links
          secret:
            secretName: mailcluster-links
            defaultMode: 0440
