# The node ignores the case of keys.
configuration:
  Sieve:
    Bindings:
      - { name: sieve, endpoint: "0.0.0.0:4190", tls: StartTls }
networkPolicy: { enabled: false }
