# promtool test rules mailcluster.rules.test.yml
rule_files:
  - mailcluster.rules.yml
evaluation_interval: 1m
tests:
  - name: one node is down for a minute, then a second one
    interval: 15s
    input_series:
      - { series: 'up{job="mailcluster",instance="node1:8080"}', values: "1x40" }
      - { series: 'up{job="mailcluster",instance="node2:8080"}', values: "1x3 0x36" }
      - { series: 'up{job="mailcluster",instance="node3:8080"}', values: "1x19 0x20" }
    alert_rule_test:
      - { eval_time: 90s, alertname: MailClusterNodeDown, exp_alerts: [] }
      - eval_time: 2m15s
        alertname: MailClusterNodeDown
        exp_alerts:
          - exp_labels: { severity: warning, job: mailcluster, instance: "node2:8080" }
            exp_annotations:
              summary: "node2:8080 is not responding"
              description: Prometheus cannot scrape this node. In a cluster, the other nodes take over a dead node's shards when its lease ends. Check the node's log and its host.
      - { eval_time: 4m, alertname: MailClusterTooFewNodes, exp_alerts: [] }
      - eval_time: 7m
        alertname: MailClusterTooFewNodes
        exp_alerts:
          - exp_labels: { severity: critical, job: mailcluster }
            exp_annotations:
              summary: Fewer than two nodes are responding
              description: The mail service is down, or will go down with the next node failure or update.
              runbook_url: docs/troubleshooting.md#the-node-does-not-start
  - name: a single node is healthy, then goes down
    interval: 1m
    input_series:
      - { series: 'up{job="mailcluster",instance="mx1:8080"}', values: "1x500 0x20" }
    alert_rule_test:
      - { eval_time: 5m, alertname: MailClusterTooFewNodes, exp_alerts: [] }
      - { eval_time: 8h, alertname: MailClusterTooFewNodes, exp_alerts: [] }
      - eval_time: 8h30m
        alertname: MailClusterTooFewNodes
        exp_alerts:
          - exp_labels: { severity: critical, job: mailcluster }
            exp_annotations:
              summary: Fewer than two nodes are responding
              description: The mail service is down, or will go down with the next node failure or update.
              runbook_url: docs/troubleshooting.md#the-node-does-not-start
  - name: one certificate expires in six days, and another was renewed
    interval: 1m
    input_series:
      - { series: 'mailcluster_tls_certificate_expiry_seconds{instance="mx1:8080",file="old.pem"}', values: "525600x180" }
      - { series: 'mailcluster_tls_certificate_expiry_seconds{instance="mx1:8080",file="new.pem"}', values: "7776000x180" }
    alert_rule_test:
      - eval_time: 2h
        alertname: MailClusterCertificateEnds
        exp_alerts:
          - exp_labels: { severity: warning, file: old.pem }
            exp_annotations:
              summary: The certificate old.pem expires in 6d 0h 0m 0s
              description: Clients will reject the certificate once it has expired. Replace the file in place; nodes reload it automatically.
  - name: the store fails twice and then recovers
    interval: 15s
    input_series:
      - { series: 'mailcluster_store_units_failed_total{instance="node1:8080"}', values: "0x19 3x10 5x80" }
      - { series: 'mailcluster_store_units_failed_total{instance="node2:8080"}', values: "0x100" }
    alert_rule_test:
      - { eval_time: 4m, alertname: MailClusterStoreFails, exp_alerts: [] }
      - eval_time: 8m
        alertname: MailClusterStoreFails
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 cannot write to the database"
              description: Senders get a 451 reply and will retry. Check /health/ready and PostgreSQL.
              runbook_url: docs/troubleshooting.md#the-database-accepts-no-writes
      - { eval_time: 20m, alertname: MailClusterStoreFails, exp_alerts: [] }
  - name: one commit in fifty takes seconds
    interval: 15s
    input_series:
      - { series: 'mailcluster_store_commit_duration_seconds_bucket{instance="node1:8080",le="1"}', values: "0+98x100" }
      - { series: 'mailcluster_store_commit_duration_seconds_bucket{instance="node1:8080",le="2.5"}', values: "0+100x100" }
      - { series: 'mailcluster_store_commit_duration_seconds_bucket{instance="node1:8080",le="+Inf"}', values: "0+100x100" }
    alert_rule_test:
      - eval_time: 20m
        alertname: MailClusterCommitsSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "Database commits on node1:8080 take longer than a second (p99)"
              description: Check PostgreSQL's disk and its synchronous standbys. Every 250 reply to a message waits for them.
  - name: a quarter of the replies are temporary refusals, and an old spool, and a full disk
    interval: 15s
    input_series:
      - { series: 'mailcluster_edge_replies_total{instance="node1:8080",protocol="smtp",class="2"}', values: "0+30x120" }
      - { series: 'mailcluster_edge_replies_total{instance="node1:8080",protocol="smtp",class="4"}', values: "0+10x120" }
      - { series: 'mailcluster_edge_replies_total{instance="node2:8080",protocol="smtp",class="2"}', values: "0+90x120" }
      - { series: 'mailcluster_edge_replies_total{instance="node2:8080",protocol="smtp",class="4"}', values: "0+10x120" }
      - { series: 'mailcluster_spool_oldest_age_seconds{instance="node1:8080"}', values: "700x120" }
      - { series: 'mailcluster_spool_attempts_total{instance="node1:8080",verdict="deferred"}', values: "0+1x120" }
      - { series: 'mailcluster_resource_short{instance="node1:8080",resource="disk"}', values: "1x120" }
      - { series: 'mailcluster_resource_short{instance="node1:8080",resource="memory"}', values: "0x120" }
      - { series: 'up{job="mailcluster",instance="node1:8080"}', values: "1x120" }
      - { series: 'process_open_fds{job="mailcluster",instance="node1:8080"}', values: "900x120" }
      - { series: 'process_max_fds{job="mailcluster",instance="node1:8080"}', values: "1024x120" }
    alert_rule_test:
      - eval_time: 25m
        alertname: MailClusterTemporaryRefusals
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: More than 20 % of the SMTP replies from node1:8080 are temporary failures (4xx)
              description: Either rate limits are holding back a flood, or the store is not responding. The reason label of the refusal metrics shows which.
      - eval_time: 11m
        alertname: MailClusterSpoolOld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Messages are stuck in the spool because delivery to a local mailbox keeps failing
              description: "Run `mailcluster queue list` to see the mailbox and the last error."
      - eval_time: 11m
        alertname: MailClusterResourceShort
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080", resource: disk }
            exp_annotations:
              summary: "node1:8080 is refusing new mail because it is low on disk"
              description: Senders get 452 4.3.1, but users can still read mail. Add disk space or memory, or let the autoscaler add nodes.
      - eval_time: 11m
        alertname: MailClusterDescriptorsShort
        exp_alerts:
          - exp_labels: { severity: warning, job: mailcluster, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 uses more than 80 % of its file descriptors"
              description: Each connection uses one file descriptor. Raise the open file limit or add nodes.
  - name: one node rejects a short burst, and another is overloaded for minutes
    interval: 15s
    input_series:
      - { series: 'mailcluster_edge_connections_shed_total{instance="node1:8080",protocol="smtp",who="stranger",why="turn"}', values: "0x19 20x60" }
      - { series: 'mailcluster_edge_connections_shed_total{instance="node2:8080",protocol="smtp",who="stranger",why="turn"}', values: "0x19 0+100x60" }
    alert_rule_test:
      - { eval_time: 6m, alertname: MailClusterTurnsAway, exp_alerts: [] }
      - eval_time: 8m
        alertname: MailClusterTurnsAway
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node2:8080" }
            exp_annotations:
              summary: "node2:8080 is overloaded and is rejecting new connections"
              description: Existing connections are still served. The labels of mailcluster_edge_connections_shed_total show which clients are rejected and why. Add nodes if their CPUs are busy, and otherwise check PostgreSQL.
  - name: shards have no owner, and lease renewals fail
    interval: 15s
    input_series:
      - { series: 'mailcluster_cluster_shards_moving{instance="node1:8080"}', values: "0x4 341x3 0x8 341x40" }
      - { series: 'mailcluster_cluster_lease_renewals_total{instance="node1:8080",outcome="failed"}', values: "0x4 1x60" }
      - { series: 'mailcluster_cluster_lease_renewals_total{instance="node2:8080",outcome="failed"}', values: "0+1x60" }
      - { series: 'mailcluster_cluster_lease_renewals_total{instance="node2:8080",outcome="renewed"}', values: "0+30x60" }
    alert_rule_test:
      - { eval_time: 2m, alertname: MailClusterShardsWithoutHome, exp_alerts: [] }
      - eval_time: 8m
        alertname: MailClusterShardsWithoutHome
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: Some mailboxes have had no owning node for a minute
              description: "No node is taking over the shards of a dead node. Run `mailcluster cluster status` and check PostgreSQL."
              runbook_url: docs/cluster.md#what-happens-when-something-fails
      - eval_time: 8m
        alertname: MailClusterLeaseRenewalsFail
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node2:8080", outcome: failed }
            exp_annotations:
              summary: "node2:8080 has repeatedly failed to renew its cluster lease"
              description: A node that cannot renew its lease in time (15 seconds by default) gives up its mailboxes. Check CPU load, the network and PostgreSQL.
  - name: some outbound mail is deferred, a user exceeds the recipient limit, and a milter is down
    interval: 15s
    input_series:
      - { series: 'mailcluster_spool_oldest_age_seconds{instance="node1:8080"}', values: "9000x120" }
      - { series: 'mailcluster_spool_length{instance="node1:8080"}', values: "500x120" }
      - { series: 'mailcluster_outbound_recipients_total{instance="node1:8080",verdict="taken"}', values: "0+5x120" }
      - { series: 'mailcluster_outbound_recipients_total{instance="node1:8080",verdict="deferred"}', values: "0+5x120" }
      - { series: 'mailcluster_outbound_held_total{instance="node1:8080"}', values: "0x40 20x80" }
      - { series: 'mailcluster_outbound_perhaps_twice_total{instance="node1:8080"}', values: "0x40 3x80" }
      - { series: 'mailcluster_milter_failures_total{instance="node1:8080",reason="away"}', values: "0x40 0+2x80" }
    alert_rule_test:
      - { eval_time: 25m, alertname: MailClusterSpoolOld, exp_alerts: [] }
      - { eval_time: 25m, alertname: MailClusterNothingLeaves, exp_alerts: [] }
      - { eval_time: 9m, alertname: MailClusterMailHeld, exp_alerts: [] }
      - eval_time: 12m
        alertname: MailClusterMailHeld
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: Outbound mail is on hold because a user has exceeded the recipient limit
              description: "The user's password may have been stolen. Run `mailcluster queue list --held` to find the user, and see docs/outbound.md for what to do."
      - eval_time: 12m
        alertname: MailClusterPerhapsSentTwice
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 could not record that remote servers accepted messages"
              description: Recipients may get these messages twice. The log lists the messages. Check /health/ready and PostgreSQL.
      - eval_time: 15m
        alertname: MailClusterMilterAway
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080", reason: away }
            exp_annotations:
              summary: "A milter on node1:8080 is failing (away)"
              description: The milter's WhenUnavailable setting decides what happens to mail in the meantime. By default, mail is deferred. The log names the milter.
  - name: outbound port 25 is blocked
    interval: 1m
    input_series:
      - { series: 'mailcluster_spool_length{instance="node1:8080"}', values: "0+5x240" }
      - { series: 'mailcluster_outbound_recipients_total{instance="node1:8080",verdict="taken"}', values: "100+10x30 400x210" }
      - { series: 'mailcluster_outbound_recipients_total{instance="node1:8080",verdict="unreachable"}', values: "0x30 0+1x210" }
    alert_rule_test:
      - { eval_time: 1h30m, alertname: MailClusterNothingLeaves, exp_alerts: [] }
      - eval_time: 2h
        alertname: MailClusterNothingLeaves
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "600 messages are queued, and no remote server has accepted any for an hour"
              description: "Run `mailcluster queue why` to see the replies of remote servers. Outbound port 25 may be blocked, DNS may be down, or your IP address may be on a blocklist."
              runbook_url: docs/troubleshooting.md#mail-stays-in-the-queue
  - name: certificates and directories stay stuck
    interval: 1m
    input_series:
      - { series: 'mailcluster_acme_names{instance="node1:8080",state="failed"}', values: "2x400" }
      - { series: 'mailcluster_acme_names{instance="node1:8080",state="expiring"}', values: "2x400" }
      - { series: 'mailcluster_directory_failing{instance="node1:8080"}', values: "2x400" }
      - { series: 'mailcluster_acme_names{instance="node1:8080",state="valid"}', values: "900x400" }
    alert_rule_test:
      - { eval_time: 5h, alertname: MailClusterCertificatesStuck, exp_alerts: [] }
      - eval_time: 6h5m
        alertname: MailClusterCertificatesStuck
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The CA has refused certificates for 2 names for six hours"
              description: "Run `mailcluster certificate list` to see why."
      - { eval_time: 30m, alertname: MailClusterCertificatesNotRenewed, exp_alerts: [] }
      - eval_time: 1h5m
        alertname: MailClusterCertificatesNotRenewed
        exp_alerts:
          - exp_labels: { severity: warning, state: expiring }
            exp_annotations:
              summary: "The certificates of 2 names are expiring"
              description: "Their renewal keeps failing. Run `mailcluster certificate list` to see why."
      - { eval_time: 30m, alertname: MailClusterDirectorySyncFails, exp_alerts: [] }
      - eval_time: 1h5m
        alertname: MailClusterDirectorySyncFails
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "The LDAP sync of 2 tenants has failed or stopped"
              description: "New and disabled users are not copied. Run `mailcluster directory show` for the tenant to see why."

  - name: a source pool has no node
    interval: 1m
    input_series:
      - series: 'mailcluster_outbound_pool_attempts_total{job="mailcluster", instance="node1:8080", result="no_address"}'
        values: 0x10 1x10
    alert_rule_test:
      - { eval_time: 9m, alertname: MailClusterPoolWithoutNode, exp_alerts: [] }
      - eval_time: 15m
        alertname: MailClusterPoolWithoutNode
        exp_alerts:
          - exp_labels: { severity: warning, job: mailcluster }
            exp_annotations:
              summary: Outbound mail was deferred because no node has an address of its source pool
              description: "Run `mailcluster pool list` to find the pool, and see docs/sending.md for what to do."
  - name: the object store fails in every way
    interval: 1m
    input_series:
      - { series: 'mailcluster_objects_writable{instance="node1:8080"}', values: "1x9 0x290" }
      - { series: 'mailcluster_objects_writable{instance="node2:8080"}', values: "1x300" }
      - { series: 'mailcluster_objects_read_failures_total{instance="node1:8080",reason="unavailable"}', values: "0x9 1+3x20 61x269" }
      - { series: 'mailcluster_objects_read_failures_total{instance="node1:8080",reason="damaged"}', values: "0x39 1x260" }
      - { series: 'mailcluster_objects_request_duration_seconds_bucket{instance="node1:8080",le="1"}', values: "0+10x30 300x270" }
      - { series: 'mailcluster_objects_request_duration_seconds_bucket{instance="node1:8080",le="5"}', values: "0+10x300" }
      - { series: 'mailcluster_objects_request_duration_seconds_bucket{instance="node1:8080",le="+Inf"}', values: "0+10x300" }
      - { series: 'mailcluster_objects_packing_failing{instance="node1:8080"}', values: "0x9 1x290" }
      - { series: 'mailcluster_objects_packing_failing{instance="node2:8080"}', values: "0x9 1x20 0x269" }
      - { series: 'mailcluster_objects_unmoved{instance="node1:8080"}', values: "500x300" }
      - { series: 'mailcluster_objects_moved_total{instance="node1:8080"}', values: "0+5x30 150x270" }
    alert_rule_test:
      - { eval_time: 12m, alertname: MailClusterObjectStoreUnwritable, exp_alerts: [] }
      - eval_time: 20m
        alertname: MailClusterObjectStoreUnwritable
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 cannot write to the object store"
              description: "New bodies go into the database, which now grows about ten times as fast. No mail is refused. Run `mailcluster store status` to see the error."
      - { eval_time: 2h, alertname: MailClusterPackingFailing, exp_alerts: [] }
      - eval_time: 3h
        alertname: MailClusterPackingFailing
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 cannot write some packs of cold mail"
              description: "Old mail stays in the database, or sparse packs stay in the bucket. No mail is harmed. Run `mailcluster store status` and `mailcluster jobs` to see the error."
      - { eval_time: 12m, alertname: MailClusterObjectsUnreadable, exp_alerts: [] }
      - eval_time: 20m
        alertname: MailClusterObjectsUnreadable
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 cannot read from the object store"
              description: "Clients get temporary errors for large messages that are not cached. Run `mailcluster store status`, and check the S3 server and the credentials."
              runbook_url: docs/object-storage.md#when-the-object-store-fails
      - { eval_time: 30m, alertname: MailClusterObjectsLost, exp_alerts: [] }
      - eval_time: 45m
        alertname: MailClusterObjectsLost
        exp_alerts:
          - exp_labels: { severity: critical, reason: "damaged" }
            exp_annotations:
              summary: "The object of a stored message is damaged"
              description: "Clients get temporary errors for the message until it is readable again, or its loss is confirmed. Run `mailcluster store audit`, and check the S3 server."
              runbook_url: docs/object-storage.md#lost-messages
      - { eval_time: 30m, alertname: MailClusterObjectStoreSlow, exp_alerts: [] }
      - eval_time: 1h
        alertname: MailClusterObjectStoreSlow
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "Object store requests from node1:8080 take longer than two seconds (p90)"
              description: "Senders and readers of large messages wait for these requests. After Store.Objects.Timeout, a new body goes into the database instead."
      - { eval_time: 2h, alertname: MailClusterBodiesNotMoved, exp_alerts: [] }
      - eval_time: 2h45m
        alertname: MailClusterBodiesNotMoved
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "500 bodies are waiting in the database, and none has been moved for two hours"
              description: "These bodies were stored while the object store was unavailable. Run `mailcluster store status` to see why they are not moved."
      - { eval_time: 45m, alertname: MailClusterObjectsUnreadable, exp_alerts: [] }
  - name: a suspicion that ends soon raises no alert of its own, and a loss raises one for a day
    interval: 1m
    input_series:
      - { series: 'mailcluster_objects_suspected{instance="node1:8080"}', values: "0x4 3x4 0x9 3x39 0x1500" }
      - { series: 'mailcluster_objects_lost{instance="node1:8080"}', values: "2x59 5x1500" }
    alert_rule_test:
      - { eval_time: 9m, alertname: MailClusterLossSuspected, exp_alerts: [] }
      - eval_time: 35m
        alertname: MailClusterLossSuspected
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "3 stored messages cannot be read"
              description: "They count as lost after 24 hours. Run `mailcluster store audit` to list them, and repair them from a copy of the bucket or a backup."
              runbook_url: docs/object-storage.md#lost-messages
      - { eval_time: 35m, alertname: MailClusterLossConfirmed, exp_alerts: [] }
      - eval_time: 12h
        alertname: MailClusterLossConfirmed
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: "3 stored messages have been recorded as lost in the last day"
              description: "Their users get notices instead. Run `mailcluster store audit` to list them, and repair them from a copy of the bucket or a backup."
              runbook_url: docs/object-storage.md#lost-messages
      - { eval_time: 25h30m, alertname: MailClusterLossConfirmed, exp_alerts: [] }
  - name: a job stays overdue while it moves to another node, and a paused job raises no alert
    interval: 1m
    input_series:
      - { series: 'mailcluster_job_overdue{name="junk-expiry",instance="node1:8080"}', values: "1x9 0x30" }
      - { series: 'mailcluster_job_overdue{name="junk-expiry",instance="node2:8080"}', values: "0x9 1x14 0x15" }
      - { series: 'mailcluster_job_overdue{name="directory-sync",instance="node1:8080"}', values: "0x40" }
    alert_rule_test:
      - { eval_time: 12m, alertname: MailClusterJobOverdue, exp_alerts: [] }
      - eval_time: 20m
        alertname: MailClusterJobOverdue
        exp_alerts:
          - exp_labels: { severity: warning, name: "junk-expiry" }
            exp_annotations:
              summary: "The background job junk-expiry is overdue"
              description: "The job keeps failing, or it hangs. Run `mailcluster jobs` to see its node and its error."
      - { eval_time: 30m, alertname: MailClusterJobOverdue, exp_alerts: [] }
  - name: a refused login, a distant database and an open transaction raise alerts while they last
    interval: 1m
    input_series:
      - { series: 'mailcluster_store_login_refused{instance="node1:8080"}', values: "1x20 0x20" }
      - { series: 'mailcluster_store_round_trip_seconds{instance="node1:8080"}', values: "0.1x20 0.01x20" }
      - { series: 'mailcluster_store_oldest_transaction_seconds{instance="node1:8080"}', values: "900x20 0x20" }
    alert_rule_test:
      - eval_time: 18m
        alertname: MailClusterDatabaseLoginRefused
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "PostgreSQL refuses the login of node1:8080"
              description: "The node works only while its open connections last. Update the password file, or change Store.ConnectionString and reload."
              runbook_url: docs/postgresql.md#change-the-database-password
      - { eval_time: 30m, alertname: MailClusterDatabaseLoginRefused, exp_alerts: [] }
      - eval_time: 18m
        alertname: MailClusterDatabaseDistant
        exp_alerts:
          - exp_labels: { severity: warning, instance: "node1:8080" }
            exp_annotations:
              summary: "A round trip from node1:8080 to PostgreSQL takes longer than 50 ms"
              description: "Every command waits for several round trips. Check the network and the load of the server."
      - { eval_time: 30m, alertname: MailClusterDatabaseDistant, exp_alerts: [] }
      - eval_time: 18m
        alertname: MailClusterDatabaseTransactionOpen
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations:
              summary: "A transaction in PostgreSQL has been open for more than ten minutes"
              description: "It holds back VACUUM, so deliveries get slower. Run `mailcluster doctor` to see its session."
      - { eval_time: 30m, alertname: MailClusterDatabaseTransactionOpen, exp_alerts: [] }
  - name: states that need a person last without any client
    interval: 1m
    input_series:
      - { series: 'mailcluster_objects_unclaimed{instance="node1:8080"}', values: "0x4 1x120" }
      - { series: 'mailcluster_objects_outdated{instance="node1:8080"}', values: "0x4 1x120" }
      - { series: 'mailcluster_store_commits_lost{instance="node1:8080"}', values: "0x4 1x120" }
      - { series: 'mailcluster_store_unwritable{instance="node1:8080"}', values: "0x4 1x120" }
      - { series: 'mailcluster_cluster_region_failed{instance="node1:8080"}', values: "0x4 1x120" }
    alert_rule_test:
      - { eval_time: 4m, alertname: MailClusterCommitsLost, exp_alerts: [] }
      - eval_time: 2h
        alertname: MailClusterCommitsLost
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "The database has lost commits, and node1:8080 has stopped writing"
              description: Acknowledged mail or changes are missing, and the host serves nobody. Put the right database back, or accept the restore.
              runbook_url: docs/backup.md#accept-a-restored-store
      - { eval_time: 6m, alertname: MailClusterDatabaseUnwritable, exp_alerts: [] }
      - eval_time: 2h
        alertname: MailClusterDatabaseUnwritable
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "node1:8080 has had no writable database for two minutes"
              description: The primary is down, read-only or full, or it lacks its synchronous standby. The node resumes by itself when that ends.
              runbook_url: docs/troubleshooting.md#the-database-accepts-no-writes
      - { eval_time: 6m, alertname: MailClusterRegionFailed, exp_alerts: [] }
      - eval_time: 2h
        alertname: MailClusterRegionFailed
        exp_alerts:
          - exp_labels: { severity: critical, instance: "node1:8080" }
            exp_annotations:
              summary: "The shard region of node1:8080 has stopped"
              description: The node cannot reach any mailbox, and no liveness probe has restarted it. Restart it.
              runbook_url: docs/troubleshooting.md#the-liveness-probe-fails
      - eval_time: 2h
        alertname: MailClusterBucketOutdated
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The bucket is older than the database
              description: "It may lack mail. Run `mailcluster store audit --repair`, and then `restore-backup` for the users that it still lists."
              runbook_url: docs/object-storage.md#repair-lost-messages
      - eval_time: 2h
        alertname: MailClusterBucketUnclaimed
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations:
              summary: The database does not own its bucket
              description: "New bodies fill the database. Run `mailcluster store status` for the reason. A restored or moved database needs `mailcluster store claim`."
              runbook_url: docs/object-storage.md#when-the-object-store-fails
  - name: IMAP commands fail, while SMTP only refuses and ManageSieve is nearly unused
    interval: 1m
    input_series:
      - { series: 'mailcluster_command_duration_seconds_count{protocol="imap",result="ok"}', values: "0+900x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="imap",result="failed"}', values: "0+100x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="smtp",result="refused"}', values: "0+900x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="smtp",result="failed"}', values: "0+9x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="sieve",result="failed"}', values: "0+0.5x20" }
    alert_rule_test:
      - { eval_time: 4m, alertname: MailClusterCommandsFail, exp_alerts: [] }
      - eval_time: 15m
        alertname: MailClusterCommandsFail
        exp_alerts:
          - exp_labels: { severity: critical, protocol: imap }
            exp_annotations:
              summary: 10% of the imap commands fail
              description: The server cannot do these commands. Wrong passwords and other refusals do not count. Check /health/ready.
              runbook_url: docs/troubleshooting.md#commands-fail
  - name: a tenth of the IMAP commands are slow, and a hundredth of those of POP3
    interval: 1m
    input_series:
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="imap",le="2.5"}', values: "0+900x20" }
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="imap",le="5"}', values: "0+1000x20" }
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="imap",le="+Inf"}', values: "0+1000x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="imap"}', values: "0+1000x20" }
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="pop3",le="2.5"}', values: "0+990x20" }
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="pop3",le="5"}', values: "0+1000x20" }
      - { series: 'mailcluster_command_duration_seconds_bucket{protocol="pop3",le="+Inf"}', values: "0+1000x20" }
      - { series: 'mailcluster_command_duration_seconds_count{protocol="pop3"}', values: "0+1000x20" }
    alert_rule_test:
      - { eval_time: 9m, alertname: MailClusterCommandsSlow, exp_alerts: [] }
      - eval_time: 15m
        alertname: MailClusterCommandsSlow
        exp_alerts:
          - exp_labels: { severity: warning, protocol: imap }
            exp_annotations:
              summary: One in twenty imap commands takes longer than 3.75s
              description: Users notice this. The slow log (event 1040) says what the commands wait for.
              runbook_url: docs/troubleshooting.md#mail-is-slow
