# The pod's name is the node's name. A StatefulSet keeps that name across restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name }}
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  serviceName: {{ .Release.Name }}-links
  podManagementPolicy: Parallel
  updateStrategy:
    type: RollingUpdate
  minReadySeconds: {{ .Values.minReadySeconds }}
  revisionHistoryLimit: 5
  selector:
    matchLabels:
      {{- include "mailcluster.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "mailcluster.selector" . | nindent 8 }}
      annotations:
        # This checksum makes a changed configuration cause a rolling update.
        checksum/configuration: {{ include "mailcluster.configuration" . | sha256sum }}
        {{- if not .Values.monitoring.monitor }}
        prometheus.io/scrape: "true"
        prometheus.io/port: "8080"
        prometheus.io/path: /metrics
        {{- end }}
    spec:
      serviceAccountName: {{ .Release.Name }}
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
              {{- include "mailcluster.selector" . | nindent 14 }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
        {{- if .Values.oneNodePerHost }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
        {{- end }}
      containers:
        - name: mailcluster
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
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
              value: $(POD_NAME){{ with .Values.hostDomain }}.{{ . }}{{ end }}
            # Advertise the IP address, because a cached DNS answer could still point to the previous pod.
            - name: MailCluster__Node__AdvertisedAddress
              value: $(POD_IP):7000
            - name: MailCluster__Store__ConnectionString
              valueFrom:
                secretKeyRef:
                  name: {{ required "database.secretName names the secret with the connection string" .Values.database.secretName }}
                  key: {{ .Values.database.secretKey }}
            {{- if .Values.tls.secretName }}
            - name: MailCluster__Tls__SelfSignedFallback
              value: "false"
            - name: MailCluster__Tls__Certificates__0__CertificateFile
              value: /run/mailcluster/tls/tls.crt
            - name: MailCluster__Tls__Certificates__0__KeyFile
              value: /run/mailcluster/tls/tls.key
            {{- end }}
            {{- if .Values.links.secretName }}
            - name: MailCluster__Cluster__MutualTls
              value: "true"
            - name: MailCluster__Cluster__CertificateFile
              value: /run/mailcluster/links/tls.crt
            - name: MailCluster__Cluster__KeyFile
              value: /run/mailcluster/links/tls.key
            - name: MailCluster__Cluster__CaFile
              value: /run/mailcluster/links/ca.crt
            {{- end }}
            {{- range $name, $value := .Values.environment }}
            - name: {{ $name }}
              value: {{ $value | toString | quote }}
            {{- end }}
          # Liveness does not depend on PostgreSQL, because restarting the node would not bring the database back.
          startupProbe:
            httpGet:
              path: /health/live
              port: http
            periodSeconds: 2
            timeoutSeconds: 2
            # One hour. The port opens after the migration of the database, and a restart would begin that again.
            failureThreshold: 1800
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
            {{- toYaml .Values.resources | nindent 12 }}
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
            {{- if .Values.tls.secretName }}
            - name: tls
              mountPath: /run/mailcluster/tls
              readOnly: true
            {{- end }}
            {{- if .Values.links.secretName }}
            - name: links
              mountPath: /run/mailcluster/links
              readOnly: true
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ .Release.Name }}-config
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.links.secretName }}
        - name: links
          secret:
            secretName: {{ . }}
            defaultMode: 0440
        {{- end }}
  # The volume holds the admin token, a self-signed certificate and the node's commit position. Mail is in PostgreSQL.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with .Values.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
