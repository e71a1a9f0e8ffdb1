webmail: { enabled: true, host: webmail.firm.test, podNetworks: [10.244.0.0/16], consoleLogin: true, eraseUsers: true }
