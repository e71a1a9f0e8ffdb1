# What `helm install mailcluster deploy/helm/mailcluster --values FILE` may be given. The objects are those of k8s/, and
# docs/deployment.md says what they are for.

image:
  repository: mailcluster
  # Empty: the version of the chart.
  tag: ""
  pullPolicy: IfNotPresent

# The nodes' names, which stand in greetings, are POD.hostDomain: they should resolve. Empty: the pod's name alone.
hostDomain: ""

database:
  # A secret with the connection string of PostgreSQL.
  secretName: mailcluster-database
  secretKey: connection-string

tls:
  # A secret with tls.crt and tls.key that clients see. Empty: each node makes a certificate of its own.
  secretName: ""

links:
  # A secret with tls.crt, tls.key and ca.crt for the links between nodes. Empty: they are not under TLS.
  secretName: ""

autoscaling:
  # By connections; prometheus-adapter has to serve the metric (deploy/prometheus/adapter.yml).
  enabled: true
  minReplicas: 3
  maxReplicas: 9
  connectionsPerNode: 4000

# Without autoscaling.
replicas: 3

podDisruptionBudget:
  enabled: true

# Seconds that a node is ready before the next one is updated.
minReadySeconds: 15

# True: never two nodes on one machine. False: only if there is no other.
oneNodePerHost: false

resources:
  requests:
    cpu: "1"
    memory: 1Gi
  # No CPU limit: a node that is throttled for a second renews its lease late.
  limits:
    memory: 2Gi

# Admin token, certificate, and what tells a restored database from the one the node knew: mail is in PostgreSQL.
storage:
  size: 1Gi
  # Empty: the cluster's default class.
  className: ""

services:
  # LoadBalancer or NodePort.
  type: LoadBalancer
  mxAnnotations: {}
  clientsAnnotations: {}

networkPolicy:
  enabled: true
  # Who may scrape /metrics, and where PostgreSQL and the name servers are: peers as a NetworkPolicy has them.
  prometheus:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: monitoring
      podSelector:
        matchLabels:
          app.kubernetes.io/name: prometheus
  postgresql:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: postgresql
  nameServers:
    - namespaceSelector:
        matchLabels:
          kubernetes.io/metadata.name: kube-system
      podSelector:
        matchLabels:
          k8s-app: kube-dns
  # Where mail may leave to (ports 25, 465, 587), and policies of MTA-STS are read (443). Not the neighbours.
  otherHosts:
    - ipBlock:
        cidr: 0.0.0.0/0
        except: [10.0.0.0/8, 100.64.0.0/10, 169.254.0.0/16, 172.16.0.0/12, 192.168.0.0/16]
    - ipBlock:
        cidr: "::/0"
        except: ["fc00::/7", "fe80::/10"]

monitoring:
  # PodMonitor or ServiceMonitor where Prometheus' operator runs. Empty: the pods carry the annotations prometheus.io/….
  monitor: ""
  interval: 15s
  # What the operator looks for, such as "release: prometheus".
  labels: {}

# More environment of the nodes: MailCluster__Log__Level, OTEL_EXPORTER_OTLP_ENDPOINT.
environment: {}

# docs/configuration.md; what is given here is merged into it.
configuration:
  Node: { DataDirectory: /var/lib/mailcluster, DrainTimeout: "00:11:00" }
  Store: { Kind: PostgreSql }
  Smtp:
    Bindings:
      - { Name: gateway, Role: Gateway, Endpoint: "0.0.0.0:2525", Tls: StartTls }
      - { Name: submission, Role: Submission, Endpoint: "0.0.0.0:2587", Tls: StartTls }
      - { Name: submissions, Role: Submission, Endpoint: "0.0.0.0:2465", Tls: Implicit }
  # While this is false, mail for other hosts is accepted from users and stays in the queue. Before you set it to true,
  # give the pods' outgoing address a PTR record and put its name into Outbound.HostName (docs/outbound.md).
  Outbound: { Enabled: false }
  Pop3:
    Bindings:
      - { Name: pop3, Endpoint: "0.0.0.0:2110", Tls: StartTls }
      - { Name: pop3s, Endpoint: "0.0.0.0:2995", Tls: Implicit }
  Imap:
    Bindings:
      - { Name: imap, Endpoint: "0.0.0.0:2143", Tls: StartTls }
      - { Name: imaps, Endpoint: "0.0.0.0:2993", Tls: Implicit }
  # Mail is in PostgreSQL: the volume is small, and a gigabyte of it will never be free.
  BackPressure: { MinFreeDisk: 67108864 }
  Cluster: { Endpoint: "0.0.0.0:7000" }
  Http: { Endpoint: "0.0.0.0:8080" }
  Log: { Format: Json }
