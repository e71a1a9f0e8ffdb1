image: { tag: 20260101 }
imagePullSecrets: [{ name: registry-login }]
ipFamilies: [IPv6, IPv4]
database: { secretName: "1234", port: 6432 }
tls: { secretName: "true" }
links: { secretName: links }
masterKey: { secretName: master }
objectStore: { bucket: mail, endpoint: "http://s3.storage.svc:3900", region: garage, secretName: "4711" }
ingress:
  enabled: true
  className: nginx
  hosts: [mail.example.net, "*.example.org"]
  tlsSecretName: console
  annotations: { nginx.ingress.kubernetes.io/proxy-body-size: 0 }
  trustedProxies: [10.244.0.0/16]
configuration: { Acme: { DirectoryUrl: "https://ca.example.net/directory" } }
autoscaling: { connectionsPerNode: 1000000 }
oneNodePerHost: true
nodeSelector: { mail: true }
tolerations: [{ key: mail, operator: Exists }]
affinity:
  podAntiAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: postgresql } } }
priorityClassName: mail
podLabels: { cost-center: 47110000 }
podAnnotations: { sidecar.istio.io/inject: false }
extraVolumes: [{ name: keytab, secret: { secretName: keytab } }]
extraVolumeMounts: [{ name: keytab, mountPath: /run/keytab }]
services: { type: ClusterIP, mxAnnotations: { idle-timeout: 1860 }, clientsAnnotations: { internal: true } }
networkPolicy:
  objectStore: [{ podSelector: {} }]
  extraIngress: [{ from: [{ podSelector: {} }], ports: [{ port: 15020 }] }]
  extraEgress: [{ to: [{ podSelector: {} }], ports: [{ port: 11332 }] }]
environment:
  MailCluster__Imap__MaxMessageSize: 52428800
  OTEL_EXPORTER_OTLP_HEADERS: { valueFrom: { secretKeyRef: { name: collector, key: headers } } }
