configuration:
  Http: { Endpoint: "127.0.0.1:8080" }
networkPolicy: { enabled: false }
