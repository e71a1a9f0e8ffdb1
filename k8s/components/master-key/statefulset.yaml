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
            - name: MailCluster__Store__MasterKeyFile
              value: /run/mailcluster/master-key/master.key
          volumeMounts:
            - name: master-key
              mountPath: /run/mailcluster/master-key
              readOnly: true
      volumes:
        - name: master-key
          secret:
            secretName: mailcluster-master-key
            defaultMode: 0440
