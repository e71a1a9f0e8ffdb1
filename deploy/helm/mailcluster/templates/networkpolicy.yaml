{{- if .Values.networkPolicy.enabled }}
# All traffic that is not listed here is denied, in both directions. The policy does not affect the kubelet's probes.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .Release.Name }}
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
    # Node to node.
    - from:
        - podSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
      ports:
        - port: links
    # The HTTP endpoint has no TLS, so only Prometheus may connect.
    - from:
        {{- toYaml .Values.networkPolicy.prometheus | nindent 8 }}
      ports:
        - port: http
  egress:
    - to:
        - podSelector:
            matchLabels:
              {{- include "mailcluster.selector" . | nindent 14 }}
      ports:
        - port: links
    - to:
        {{- toYaml .Values.networkPolicy.postgresql | nindent 8 }}
      ports:
        - port: 5432
    - to:
        {{- toYaml .Values.networkPolicy.nameServers | nindent 8 }}
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
    - to:
        {{- toYaml .Values.networkPolicy.otherHosts | nindent 8 }}
      ports:
        - port: 25
        - port: 465
        - port: 587
        - port: 443
{{- end }}
