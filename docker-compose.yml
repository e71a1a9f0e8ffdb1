# A cluster on one machine: three nodes behind HAProxy, with PostgreSQL, Prometheus and Grafana.
#
#   deploy/compose/secrets.sh       # generate the passwords and the master key, once
#   docker compose up --detach --build
#   docker compose exec node1 mailcluster domain add example.test
#   deploy/compose/update.sh        # apply a change to one node after the other
#
# The bundled PostgreSQL is a single point of failure. See docs/compose.md before you use this in production.
name: mailcluster

x-node: &node
  image: mailcluster:0.10.0
  pull_policy: never
  restart: unless-stopped
  # Longer than Node.DrainDelay and Node.DrainTimeout together. Docker kills the node after this time.
  stop_grace_period: 12m
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  ulimits:
    nofile:
      soft: 65536
      hard: 65536
  deploy:
    resources:
      limits:
        memory: 2g
  depends_on:
    postgres:
      condition: service_healthy
  secrets:
    - pgpass
    - master_key
  configs:
    - source: mailcluster
      target: /etc/mailcluster/mailcluster.json
  healthcheck:
    test: ["CMD", "/usr/local/bin/healthcheck", "/health/ready"]
    interval: 5s
    timeout: 5s
    retries: 3
    start_period: 60s

x-node-networks: &node-networks
  edge: {}
  backend: {}
  watch: {}
  junk: {}

x-node-environment: &node-environment
  # The driver reads the password from Passfile, which has the format of ~/.pgpass.
  MailCluster__Store__ConnectionString: >-
    Host=postgres;Port=5432;Database=mailcluster;Username=mailcluster;Passfile=/run/secrets/pgpass;Target Session Attributes=read-write
  # secrets.sh sets MAILCLUSTER_MASTER_KEY in .env. Without it, the secrets in the database are not encrypted.
  MailCluster__Store__MasterKeyFile: ${MAILCLUSTER_MASTER_KEY:+/run/secrets/master_key}
  MailCluster__Junk__Rspamd__Milter: ${MAILCLUSTER_RSPAMD:+rspamd:11332}
  MailCluster__Junk__Rspamd__Url: ${MAILCLUSTER_RSPAMD:+http://rspamd:11334}
  # The public name of this machine, for EHLO, MX records and mail clients. It is read from .env.
  MailCluster__Outbound__HostName:
  # The public address of webmail, and whether it uses the console's login. Both are read from .env (docs/webmail.md).
  MailCluster__Console__WebmailUrl:
  MailCluster__Console__WebmailLogin:
  # Other names for mail clients and MX records (docs/discovery.md).
  # MailCluster__Discovery__HostName: mail.example.org
  # MailCluster__Outbound__Exchangers__0: mail.example.org
  # Certificates by ACME (docs/tls.md).
  # MailCluster__Acme__DirectoryUrl: https://acme-v02.api.letsencrypt.org/directory
  # MailCluster__Acme__Email: hostmaster@example.org
  # Outbound.Enabled is false, so outbound mail is accepted from users and stays in the queue. To send it,
  # put the public name into the PTR record of this machine's address, and uncomment this line (docs/outbound.md).
  # MailCluster__Outbound__Enabled: "true"

services:
  node1:
    <<: *node
    # Only one service builds the image, because parallel builds of one tag can fail.
    build:
      context: .
    hostname: node1
    environment:
      <<: *node-environment
      MailCluster__Node__Name: node1
      MailCluster__Cluster__Endpoint: 172.28.26.11:7000
    networks:
      <<: *node-networks
      links:
        ipv4_address: 172.28.26.11
    volumes:
      - node1:/var/lib/mailcluster
    tmpfs:
      - /tmp:size=64m,mode=1777

  node2:
    <<: *node
    hostname: node2
    environment:
      <<: *node-environment
      MailCluster__Node__Name: node2
      MailCluster__Cluster__Endpoint: 172.28.26.12:7000
    networks:
      <<: *node-networks
      links:
        ipv4_address: 172.28.26.12
    volumes:
      - node2:/var/lib/mailcluster
    tmpfs:
      - /tmp:size=64m,mode=1777

  node3:
    <<: *node
    hostname: node3
    environment:
      <<: *node-environment
      MailCluster__Node__Name: node3
      MailCluster__Cluster__Endpoint: 172.28.26.13:7000
    networks:
      <<: *node-networks
      links:
        ipv4_address: 172.28.26.13
    volumes:
      - node3:/var/lib/mailcluster
    tmpfs:
      - /tmp:size=64m,mode=1777

  # Runs one command with the nodes' settings: docker compose run --rm job store accept-restore
  job:
    <<: *node
    profiles: [job]
    restart: "no"
    command: ["check-config"]
    environment:
      <<: *node-environment
      MAILCLUSTER_CONFIG: /etc/mailcluster/mailcluster.json
      MailCluster__Node__Name: job
      MailCluster__Node__AdvertisedAddress: job:7000
    networks: [edge, backend, links]

  haproxy:
    image: haproxy:3.2.4-bookworm
    restart: unless-stopped
    # SIGUSR1 closes the ports and lets open connections finish. IMAP clients never do, so the wait is short.
    stop_signal: SIGUSR1
    stop_grace_period: 5s
    environment:
      MAILCLUSTER_IPV6: ${MAILCLUSTER_IPV6:-true}
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    depends_on: [node1, node2, node3]
    configs:
      - source: haproxy
        target: /usr/local/etc/haproxy/haproxy.cfg
    ports:
      - "25:2525"
      - "587:2587"
      - "465:2465"
      - "110:2110"
      - "995:2995"
      - "143:2143"
      - "993:2993"
      - "4190:4190"
      - "443:8443"
      - "80:8081"
    # The nodes accept the PROXY protocol only from this fixed address. Do not add HAProxy to another network of the
    # nodes, or it could connect from a different address.
    networks:
      clients: {}
      edge:
        ipv4_address: 172.28.25.10

  # Started only with "--profile webmail". Put a reverse proxy with TLS in front of it (docs/webmail.md).
  webmail:
    image: roundcube/roundcubemail:1.6.19-apache
    profiles: [webmail]
    restart: unless-stopped
    security_opt: ["no-new-privileges:true"]
    depends_on: [haproxy]
    environment:
      MAILCLUSTER_HOST: haproxy
      MAILCLUSTER_IMAPS_PORT: "2993"
      MAILCLUSTER_SUBMISSIONS_PORT: "2465"
      MAILCLUSTER_WEB_PORT: "8443"
      # The nodes' certificate does not name "haproxy".
      MAILCLUSTER_VERIFY_TLS: "false"
      # A proxy on this machine connects from the network's gateway address.
      MAILCLUSTER_PROXIES: 172.28.25.1
      # If .env sets this to true, Roundcube deletes the contacts and settings of erased users.
      MAILCLUSTER_ERASE_USERS:
      ROUNDCUBEMAIL_UPLOAD_MAX_FILESIZE: 25M
    configs:
      - source: roundcube
        target: /var/roundcube/config/mailcluster.php
    volumes:
      - webmail:/var/roundcube/db
    ports:
      - "127.0.0.1:8000:80"
    # This address is in the nodes' Accounts.TrustedNetworks.
    networks:
      edge:
        ipv4_address: 172.28.25.250

  # To use rspamd, add COMPOSE_PROFILES=rspamd and MAILCLUSTER_RSPAMD=on to .env (docs/junk.md).
  rspamd:
    image: rspamd/rspamd:3.11.1
    profiles: [rspamd]
    restart: unless-stopped
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    configs:
      - source: rspamd
        target: /etc/rspamd/rspamd.conf.override
      - source: rspamd_controller
        target: /etc/rspamd/local.d/worker-controller.inc
    volumes:
      - rspamd:/var/lib/rspamd
    networks: [junk]

  # Holds what rspamd learns. It shares rspamd's loopback interface, so nothing else can reach it.
  redis:
    image: redis:7.2.10-bookworm
    profiles: [rspamd]
    restart: unless-stopped
    security_opt: ["no-new-privileges:true"]
    command: ["redis-server", "--bind", "127.0.0.1", "--appendonly", "yes"]
    network_mode: service:rspamd
    volumes:
      - redis:/data

  postgres:
    image: postgres:17.6-bookworm
    restart: unless-stopped
    stop_grace_period: 1m
    shm_size: 256m
    # The first three settings make committed mail survive a power failure. They are PostgreSQL's defaults, and are
    # listed here so that they cannot be turned off unnoticed.
    command:
      - postgres
      - -c
      - fsync=on
      - -c
      - synchronous_commit=on
      - -c
      - full_page_writes=on
      - -c
      - max_connections=200
      - -c
      - shared_buffers=512MB
      - -c
      - wal_compression=on
      - -c
      - max_wal_size=4GB
    environment:
      POSTGRES_DB: mailcluster
      POSTGRES_USER: mailcluster
      POSTGRES_PASSWORD_FILE: /run/secrets/postgres_password
      POSTGRES_INITDB_ARGS: --data-checksums --auth-host=scram-sha-256
    secrets:
      - postgres_password
    volumes:
      - postgres:/var/lib/postgresql/data
    networks: [backend]
    healthcheck:
      # Check over TCP, because the temporary server that initializes the database listens only on its Unix socket.
      test: ["CMD", "pg_isready", "--host=127.0.0.1", "--username=mailcluster", "--dbname=mailcluster"]
      interval: 3s
      timeout: 3s
      retries: 10
      start_period: 30s

  prometheus:
    image: prom/prometheus:v3.5.0
    restart: unless-stopped
    command:
      - --config.file=/etc/prometheus/prometheus.yml
      - --storage.tsdb.path=/prometheus
      - --storage.tsdb.retention.time=15d
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    volumes:
      - ./deploy/prometheus:/etc/prometheus:ro
      - prometheus:/prometheus
    ports:
      - "127.0.0.1:9090:9090"
    networks: [watch]

  grafana:
    image: grafana/grafana:12.1.1
    restart: unless-stopped
    depends_on: [prometheus]
    environment:
      GF_SECURITY_ADMIN_PASSWORD__FILE: /run/secrets/grafana_password
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_ANALYTICS_CHECK_FOR_UPDATES: "false"
      GF_USERS_ALLOW_SIGN_UP: "false"
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    secrets:
      - grafana_password
    volumes:
      - ./deploy/grafana/provisioning:/etc/grafana/provisioning:ro
      - ./deploy/grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana
    ports:
      - "127.0.0.1:3000:3000"
    networks: [watch]

networks:
  # The published ports lead here. Without IPv6 in this network, Docker's own proxy would hide IPv6 clients' addresses.
  # Docker publishes through the network whose name sorts first. On a machine without IPv6, set the variable to false.
  clients:
    enable_ipv6: ${MAILCLUSTER_IPV6:-true}
    ipam:
      config:
        - subnet: 172.28.24.0/24
        - subnet: fd6d:6169:6c00:24::/64
  # Client connections from HAProxy to the nodes, and outbound mail.
  edge:
    ipam:
      config:
        - subnet: 172.28.25.0/24
  # Links between nodes are not authenticated, so the nodes accept them only here. Add no other service.
  links:
    internal: true
    ipam:
      config:
        - subnet: 172.28.26.0/24
          ip_range: 172.28.26.128/25
  # From the nodes to PostgreSQL. This network has no route to the outside.
  backend:
    internal: true
  # HTTP: health checks, metrics, administration.
  watch: {}
  # From the nodes to rspamd.
  junk: {}

volumes:
  node1: {}
  node2: {}
  node3: {}
  postgres: {}
  prometheus: {}
  grafana: {}
  webmail: {}
  rspamd: {}
  redis: {}

configs:
  mailcluster:
    file: ./deploy/compose/mailcluster.json
  haproxy:
    file: ./deploy/haproxy/haproxy.cfg
  roundcube:
    file: ./deploy/helm/mailcluster/files/roundcube.php
  rspamd:
    file: ./deploy/helm/mailcluster/files/rspamd.conf.override
  rspamd_controller:
    file: ./deploy/helm/mailcluster/files/rspamd-controller.inc

secrets:
  postgres_password:
    file: ./deploy/compose/secrets/postgres_password
  pgpass:
    file: ./deploy/compose/secrets/pgpass
  master_key:
    file: ${MAILCLUSTER_MASTER_KEY:-/dev/null}
  grafana_password:
    file: ./deploy/compose/secrets/grafana_password
