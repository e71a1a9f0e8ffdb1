# A list replaces the chart's list: the gateway is behind a proxy, and there is neither POP3 in clear text nor ManageSieve.
configuration:
  Smtp:
    Bindings:
      - { Name: gateway, Role: Gateway, Endpoint: "0.0.0.0:2525", Tls: StartTls, ProxyProtocolFrom: [10.0.0.0/24] }
      - { Name: submission, Role: Submission, Endpoint: "0.0.0.0:2587", Tls: StartTls }
      - { Name: submissions, Role: Submission, Endpoint: "0.0.0.0:2465", Tls: Implicit }
  Pop3:
    Bindings:
      - { Name: pop3s, Endpoint: "0.0.0.0:2995", Tls: Implicit }
  Sieve: { Bindings: [] }
  Outbound: { Enabled: true, HostName: out.firm.test }
networkPolicy: { enabled: false }
