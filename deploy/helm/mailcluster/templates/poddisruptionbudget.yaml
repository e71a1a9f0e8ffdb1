{{- if .Values.podDisruptionBudget.enabled }}
# Only one node at a time can be evicted, and it drains first. A pod that is not ready can always be evicted.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Release.Name | quote }}
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      {{- include "mailcluster.selector" . | nindent 6 }}
{{- end }}
