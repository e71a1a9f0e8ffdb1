image: { repository: registry.firm.test/mailcluster, pullPolicy: Always }
hostDomain: mx.firm.test
autoscaling: { enabled: false }
replicas: 5
podDisruptionBudget: { enabled: false }
minReadySeconds: 30
terminationGracePeriodSeconds: 900
resources: { requests: { cpu: "2", memory: 4Gi }, limits: { memory: 4Gi } }
storage: { size: 5Gi, className: fast }
services: { type: NodePort }
networkPolicy: { enabled: false }
monitoring: { monitor: PodMonitor, interval: 30s, labels: { release: prometheus } }
