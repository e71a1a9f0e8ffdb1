{{- $ports := include "mailcluster.ports" . | fromJson }}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
{{- with $live }}{{ include "mailcluster.refuseMixedCluster" (list $ .) }}{{ end }}
# The pod's name is the node's name. A StatefulSet keeps that name across restarts.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ .Release.Name | quote }}
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
spec:
  {{- if not .Values.autoscaling.enabled }}
  replicas: {{ .Values.replicas }}
  {{- else if $live }}
  # The autoscaler's current number is repeated here. If an upgrade removed the field, Kubernetes would reset it to 1.
  replicas: {{ $live.spec.replicas | default .Values.autoscaling.minReplicas }}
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
        {{- with omit (.Values.podLabels | default dict) "app.kubernetes.io/name" "app.kubernetes.io/instance" }}
        {{- include "mailcluster.strings" . | nindent 8 }}
        {{- end }}
      annotations:
        {{- $annotations := dict }}
        {{- if not .Values.monitoring.monitor }}
        {{- $annotations = dict "prometheus.io/scrape" true "prometheus.io/port" $ports.http "prometheus.io/path" "/metrics" }}
        {{- end }}
        {{- range $key, $value := .Values.podAnnotations }}{{ $_ := set $annotations $key $value }}{{ end }}
        {{- /* The checksum makes a changed configuration cause a rolling update. */}}
        {{- $_ := set $annotations "checksum/configuration" (include "mailcluster.configuration" . | sha256sum) }}
        {{- include "mailcluster.strings" $annotations | nindent 8 }}
    spec:
      serviceAccountName: {{ .Release.Name | quote }}
      automountServiceAccountToken: false
      # Service links would add MAILCLUSTER_* variables for the mailcluster-* services to the environment.
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ include "mailcluster.gracePeriod" . }}
      {{- with .Values.imagePullSecrets }}
      imagePullSecrets:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.priorityClassName }}
      priorityClassName: {{ quote . }}
      {{- end }}
      {{- with .Values.nodeSelector }}
      nodeSelector:
        {{- include "mailcluster.strings" . | nindent 8 }}
      {{- end }}
      {{- with .Values.tolerations }}
      tolerations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- $affinity := .Values.affinity | default dict | deepCopy }}
      {{- if .Values.oneNodePerHost }}
      {{- $apart := $affinity.podAntiAffinity | default dict }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname"
        "labelSelector" (dict "matchLabels" (include "mailcluster.selector" . | fromYaml)) }}
      {{- $required := "requiredDuringSchedulingIgnoredDuringExecution" }}
      {{- $_ := set $affinity "podAntiAffinity" (set $apart $required (append (get $apart $required | default list) $term)) }}
      {{- end }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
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
      containers:
        - name: mailcluster
          image: {{ include "mailcluster.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: ["serve", "--config", "/etc/mailcluster/mailcluster.json"]
          ports:
            {{- range $name, $port := $ports }}
            - name: {{ $name }}
              containerPort: {{ $port }}
            {{- end }}
          env:
            {{- include "mailcluster.environment" . | nindent 12 }}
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
            - name: database-passfile
              mountPath: /run/mailcluster/database
              readOnly: true
            {{- if (.Values.masterKey).secretName }}
            - name: master-key
              mountPath: /run/mailcluster/master-key
              readOnly: true
            {{- end }}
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
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ .Release.Name }}-config
        - name: tmp
          emptyDir:
            sizeLimit: 64Mi
        # For Passfile=/run/mailcluster/database/pgpass. Unlike a variable, the file follows changes of the secret.
        - name: database-passfile
          secret:
            secretName: {{ .Values.database.secretName | quote }}
            optional: true
            defaultMode: 0440
            items:
              - key: {{ .Values.database.passfileKey | default "pgpass" | quote }}
                path: pgpass
        {{- with (.Values.masterKey).secretName }}
        - name: master-key
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.tls.secretName }}
        - name: tls
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.links.secretName }}
        - name: links
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  # The volume holds the admin token, a self-signed certificate and the node's commit position. Mail is in PostgreSQL.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: ["ReadWriteOnce"]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size | quote }}
