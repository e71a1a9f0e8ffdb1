{{- $ports := include "mailcluster.ports" . | fromJson }}
# Gives each pod a DNS name. Nodes connect to each other by IP address.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-links
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "mailcluster.selector" . | nindent 4 }}
  ports:
    - name: links
      port: {{ $ports.links }}
      targetPort: links
---
# The service for incoming mail. MX records point to its address.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-mx
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
  {{- with .Values.services.mxAnnotations }}
  annotations:
    {{- include "mailcluster.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- include "mailcluster.publicService" . | nindent 2 }}
  ports:
    - name: smtp
      port: 25
      targetPort: smtp
    {{- if and $ports.redirect (include "mailcluster.setting" (list . "Acme" "DirectoryUrl")) }}
    # The CA validates the names in the MX records at this address.
    - name: redirect
      port: 80
      targetPort: redirect
    {{- end }}
---
# The service for mail clients: submission, IMAP, POP3, ManageSieve and the web.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-clients
  labels:
    {{- include "mailcluster.labels" . | nindent 4 }}
  {{- with .Values.services.clientsAnnotations }}
  annotations:
    {{- include "mailcluster.strings" . | nindent 4 }}
  {{- end }}
spec:
  {{- include "mailcluster.publicService" . | nindent 2 }}
  ports:
    - name: submission
      port: 587
      targetPort: submission
    - name: submissions
      port: 465
      targetPort: submissions
    - name: pop3
      port: 110
      targetPort: pop3
    - name: pop3s
      port: 995
      targetPort: pop3s
    - name: imap
      port: 143
      targetPort: imap
    - name: imaps
      port: 993
      targetPort: imaps
    {{- if $ports.sieve }}
    - name: sieve
      port: 4190
      targetPort: sieve
    {{- end }}
    {{- if $ports.web }}
    - name: web
      port: 443
      targetPort: web
    {{- end }}
    {{- if $ports.redirect }}
    - name: redirect
      port: 80
      targetPort: redirect
    {{- end }}
