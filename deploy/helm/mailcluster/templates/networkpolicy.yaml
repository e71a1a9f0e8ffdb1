{{- if .Values.networkPolicy.enabled }}
{{- $policy := .Values.networkPolicy }}
{{- $ports := include "mailcluster.ports" . | fromJson }}
# All traffic that is not listed here is denied, in both directions. The policy does not affect the kubelet's probes.
# A rule without peers is left out, because an empty "from" or "to" would allow everybody.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name | quote }}
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "mailcluster.selector" . | nindent 6 }}
  policyTypes: ["Ingress", "Egress"]
  ingress:
    # Clients, from anywhere.
    - ports:
        - port: smtp
        - port: submission
        - port: submissions
        - port: pop3
        - port: pop3s
        - port: imap
        - port: imaps
        {{- if $ports.sieve }}
        - port: sieve
        {{- end }}
        {{- if $ports.web }}
        - port: web
        {{- end }}
        {{- if $ports.redirect }}
        - port: redirect
        {{- end }}
    # Node to node.
    - from:
        - podSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
      ports:
        - port: links
    {{- with $policy.prometheus }}
    # The HTTP endpoint has no TLS, so only Prometheus may connect.
    - from:
        {{- toYaml . | nindent 8 }}
      ports:
        - port: http
    {{- end }}
    {{- if and $ports.ingress $policy.ingressController }}
    # This listener trusts forwarding headers, so only the ingress controller may connect.
    - from:
        {{- toYaml $policy.ingressController | nindent 8 }}
      ports:
        - port: ingress
    {{- end }}
    {{- with $policy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
      ports:
        - port: links
    {{- with $policy.postgresql }}
    - to:
        {{- toYaml . | nindent 8 }}
      ports:
        - port: {{ $.Values.database.port | default 5432 }}
    {{- end }}
    {{- if and (.Values.objectStore).bucket $policy.objectStore }}
    {{- $url := urlParse .Values.objectStore.endpoint }}
    - to:
        {{- toYaml $policy.objectStore | nindent 8 }}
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
        {{- toYaml . | nindent 8 }}
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    {{- end }}
    {{- with $policy.otherHosts }}
    - to:
        {{- toYaml . | nindent 8 }}
      ports:
        - port: 25
        - port: 465
        - port: 587
        - port: 443
        - port: 389
        - port: 636
    {{- end }}
    {{- with $policy.extraEgress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
