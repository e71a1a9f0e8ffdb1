{{- define "mailcluster.labels" -}}
{{ include "mailcluster.selector" . }}
app.kubernetes.io/part-of: mailcluster
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end }}

{{- define "mailcluster.selector" -}}
app.kubernetes.io/name: mailcluster
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "mailcluster.image" -}}
{{ .Values.image.repository }}:{{ include "mailcluster.text" (.Values.image.tag | default .Chart.AppVersion) }}
{{- end }}

{{/* A scalar as text. Helm reads every number as a float, and toString would write 52428800 as 5.24288e+07. */}}
{{- define "mailcluster.text" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* A mapping whose values Kubernetes requires to be strings, such as labels and annotations. */}}
{{- define "mailcluster.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $strings $key (include "mailcluster.text" $value) }}
{{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{/* The fields that the public services share. */}}
{{- define "mailcluster.publicService" -}}
type: {{ .Values.services.type }}
{{- if ne .Values.services.type "ClusterIP" }}
# Local keeps the client's IP address, which the limits depend on, and avoids an extra network hop.
externalTrafficPolicy: Local
{{- end }}
{{- with .Values.ipFamilies }}
ipFamilies: {{ toJson . }}
ipFamilyPolicy: {{ eq (len .) 1 | ternary "SingleStack" "RequireDualStack" }}
{{- end }}
selector:
  {{- include "mailcluster.selector" . | nindent 2 }}
{{- end }}
