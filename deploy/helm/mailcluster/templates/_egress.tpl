{{/* The NetworkPolicy rules for the servers that a node connects to. */}}
{{- define "mailcluster.egress" -}}
{{- $policy := .Values.networkPolicy }}
{{- with $policy.postgresql }}
- to:
    {{- toYaml . | nindent 4 }}
  ports:
    - port: {{ $.Values.database.port | default 5432 }}
{{- end }}
{{- if and (.Values.objectStore).bucket $policy.objectStore }}
{{- $url := urlParse .Values.objectStore.endpoint }}
- to:
    {{- toYaml $policy.objectStore | nindent 4 }}
  ports:
    - port: {{ regexFind ":[0-9]+$" $url.host | trimPrefix ":" | default (eq $url.scheme "http" | ternary 80 443) }}
{{- end }}
{{- if (.Values.rspamd).enabled }}
- to:
    - podSelector:
        matchLabels:
          app.kubernetes.io/name: mailcluster-rspamd
          app.kubernetes.io/instance: {{ quote .Release.Name }}
  ports:
    - port: 11332
    - port: 11334
{{- end }}
{{- with $policy.nameServers }}
- to:
    {{- toYaml . | nindent 4 }}
  ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
{{- end }}
{{- with $policy.otherHosts }}
- to:
    {{- toYaml . | nindent 4 }}
  ports:
    - port: 25
    - port: 465
    - port: 587
    - port: 443
    - port: 389
    - port: 636
    {{- if eq (include "mailcluster.setting" (list $ "Import" "Enabled") | lower) "true" }}
    - port: 993
    - port: 143
    {{- end }}
{{- end }}
{{- with $policy.extraEgress }}
{{- toYaml . | nindent 0 }}
{{- end }}
{{- end }}
