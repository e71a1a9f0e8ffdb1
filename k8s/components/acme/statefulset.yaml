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
            - name: MailCluster__Acme__DirectoryUrl
              value: https://acme-v02.api.letsencrypt.org/directory
            - name: MailCluster__Acme__Email
              value: hostmaster@example.net
