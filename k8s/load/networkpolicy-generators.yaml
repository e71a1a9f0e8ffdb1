# The generators accept no connections, and reach only the nodes and the cluster's resolver.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: mailcluster-load
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: mailcluster-load
  policyTypes: ["Ingress", "Egress"]
  egress:
    # The nodes' own policies limit the ports. To test through a load balancer, add its address as an ipBlock.
    - to:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: mailcluster
    - to:
        - namespaceSelector:
            matchLabels:
              kubernetes.io/metadata.name: kube-system
          podSelector:
            matchLabels:
              k8s-app: kube-dns
      ports:
        - port: 53
          protocol: UDP
        - port: 53
          protocol: TCP
