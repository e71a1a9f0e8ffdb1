webmail: { enabled: true, host: webmail.firm.test, tlsSecretName: webmail, podNetworks: [10.244.0.0/16] }
rspamd: { enabled: true }
monitoring: { monitor: ServiceMonitor }
