listeners:
  gateway: { ProxyProtocolFrom: [10.0.0.0/24], nodePort: 30025 }
  pop3: { enabled: false }
  devices: { protocol: Smtp, Role: Submission, Endpoint: "0.0.0.0:2588", servicePort: 588 }
services:
  loadBalancerClass: firm.test/balancer
  loadBalancerSourceRanges: { clients: [192.0.2.0/24] }
extraContainers: [{ name: resolver, image: unbound }]
initContainers: [{ name: database-proxy, image: proxy, restartPolicy: Always }]
check: { timeoutSeconds: 60 }
