# The pod's name is the node's name. A StatefulSet keeps that name across restarts, so the cluster does not collect
# names of old nodes (docs/decisions/0019-deployment.md).
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mailcluster
  labels:
    app.kubernetes.io/name: mailcluster
spec:
  # The autoscaler sets replicas. A number here would override it at every apply.
  serviceName: mailcluster-links
  # Parallel applies only to the first start and to scaling. A rolling update still replaces one pod at a time.
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  # Gives the shards time to rebalance before the next node is stopped.
  minReadySeconds: 15
  revisionHistoryLimit: 5
  selector:
    matchLabels:
      app.kubernetes.io/name: mailcluster
  template:
    metadata:
      labels:
        app.kubernetes.io/name: mailcluster
      annotations:
        kubectl.kubernetes.io/default-container: mailcluster
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
    spec:
      serviceAccountName: mailcluster
      automountServiceAccountToken: false
      # Service links would add MAILCLUSTER_* variables for the mailcluster-* services to the environment.
      enableServiceLinks: false
      # 15 s for preStop, 660 s for Node.DrainTimeout, and 45 s to flush and exit.
      terminationGracePeriodSeconds: 720
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: mailcluster
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: mailcluster
      containers:
        - name: mailcluster
          image: mailcluster:0.10.0
          imagePullPolicy: IfNotPresent
          args: ["serve", "--config", "/etc/mailcluster/mailcluster.json"]
          ports:
            - name: smtp
              containerPort: 2525
            - name: submission
              containerPort: 2587
            - name: submissions
              containerPort: 2465
            - name: pop3
              containerPort: 2110
            - name: pop3s
              containerPort: 2995
            - name: imap
              containerPort: 2143
            - name: imaps
              containerPort: 2993
            - name: sieve
              containerPort: 4190
            - name: web
              containerPort: 8443
            - name: redirect
              containerPort: 8081
            - name: links
              containerPort: 7000
            - name: http
              containerPort: 8080
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: POD_IP
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: MailCluster__Node__Name
              value: $(POD_NAME)
            # Advertise the IP address, because a cached DNS answer could still point to the previous pod.
            - name: MailCluster__Node__AdvertisedAddress
              value: $(POD_IP):7000
            - name: MailCluster__Store__ConnectionString
              valueFrom:
                secretKeyRef:
                  name: mailcluster-database
                  key: connection-string
          # Liveness does not depend on PostgreSQL, because restarting the node would not bring the database back.
          startupProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            # Three minutes. The node answers while it migrates the database, however long that takes.
            failureThreshold: 90
          livenessProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /health/ready
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          lifecycle:
            preStop:
              # Keep accepting connections while load balancers remove the pod. SIGTERM then starts the drain.
              exec:
                command: ["sleep", "15"]
          resources:
            requests:
              cpu: "1"
              memory: 1Gi
            # There is no CPU limit, because a throttled node can renew its lease too late and lose its shards.
            limits:
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: ["ALL"]
          volumeMounts:
            - name: data
              mountPath: /var/lib/mailcluster
            - name: config
              mountPath: /etc/mailcluster
              readOnly: true
            - name: tmp
              mountPath: /tmp
            - name: database-passfile
              mountPath: /run/mailcluster/database
              readOnly: true
      volumes:
        - name: config
          configMap:
            name: mailcluster-config
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        # For Passfile=/run/mailcluster/database/pgpass. Unlike a variable, the file follows changes of the secret.
        - name: database-passfile
          secret:
            secretName: mailcluster-database
            optional: true
            defaultMode: 0440
            items:
              - key: pgpass
                path: pgpass
  # The volume holds the admin token, a self-signed certificate and the node's commit position. Mail is in PostgreSQL.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        resources:
          requests:
            storage: 1Gi
