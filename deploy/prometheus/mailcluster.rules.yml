# Alerting rules. Each description says what the alert means and what to check. promtool tests them with mailcluster.rules.test.yml.
# A runbook_url is relative to the source tree, or to /usr/share/doc/mailcluster. Prefix it with the URL of your copy.
#
# The labels cluster, namespace, job and app_kubernetes_io_instance tell clusters apart, so every aggregation keeps them.
# increase() misses what a counter has counted before its first scrape. Rules for single events therefore take the whole
# value of a new series: "(x unless last_over_time(x[1d] offset 15m)) or increase(x[15m])".
# The Helm chart has a copy of this file in files/. See docs/alerts.md.
groups:
  - name: mailcluster
    rules:
      - record: mailcluster:target_up
        # A target is a node if its labels say so, or if it has ever answered as one.
        expr: |-
          up{job="mailcluster"}
          or up{app_kubernetes_io_name="mailcluster"}
          or (
            up and on (cluster, namespace, job, pod, instance)
            (mailcluster_build_info or last_over_time(mailcluster:target_up[6h]))
          )
      - record: mailcluster:node_up
        # A pod that is scraped without the label of its release gets it from its name.
        expr: |-
          mailcluster:target_up{app_kubernetes_io_instance!=""}
          or label_replace(
            mailcluster:target_up{app_kubernetes_io_instance=""}, "app_kubernetes_io_instance", "$1", "pod", "(.+)-[0-9]+"
          )
      - record: mailcluster:node_up:sum
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster:node_up)
      - record: mailcluster:commands_failed:ratio30m
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (rate(mailcluster_command_duration_seconds_count{result="failed"}[30m]))
          / sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (rate(mailcluster_command_duration_seconds_count[30m]))
      - record: mailcluster:outbound_queue_length:sum
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance, destination) (mailcluster_outbound_queue_length)
      - record: mailcluster:outbound_queue_age:max
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance, destination) (mailcluster_outbound_queue_oldest_age_seconds)
      - record: mailcluster:outbound_taken:increase1h
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance, destination) (increase(mailcluster_outbound_recipients_total{verdict="taken"}[1h]))
      - record: mailcluster:outbound_taken:increase6h
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance, destination) (increase(mailcluster_outbound_recipients_total{verdict="taken"}[6h]))
      - alert: MailClusterNodeDown
        # A new target, such as a pod of a rolling update, has five minutes to answer for the first time.
        expr: |-
          mailcluster:node_up == 0
          and (max_over_time(mailcluster:node_up[5m]) == 1 or mailcluster:node_up offset 4m)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is not responding"
          description: Prometheus cannot scrape this node. In a cluster, the other nodes take over a dead node's shards when its lease ends. Check the node's log and its host.
      - alert: MailClusterTooFewNodes
        # The four cases are: no node answers; one is left, for longer than the update of a second one takes; all targets
        # of a cluster have vanished in the last three days; no cluster is known at all.
        # A single-node installation does not fire this alert while its node is up.
        expr: |-
          mailcluster:node_up:sum == 0
          or (
            mailcluster:node_up:sum == 1
            and max_over_time(mailcluster:node_up:sum[6h]) > 1
            and (
              max_over_time(mailcluster:node_up:sum[4m]) == 1
              or count by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster:node_up == 0) > 1
            )
          )
          or (max_over_time(mailcluster:node_up:sum[3d]) unless mailcluster:node_up:sum)
          or absent(last_over_time(mailcluster:node_up:sum[3d]))
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Fewer than two nodes are responding
          description: The mail service is down, or will go down with the next node failure or update.
          runbook_url: docs/troubleshooting.md#the-node-does-not-start
      - alert: MailClusterCertificateEnds
        expr: min by (cluster, namespace, job, app_kubernetes_io_instance, file) (mailcluster_tls_certificate_expiry_seconds) - time() < 7 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The certificate {{ $labels.file }} expires in {{ $value | humanizeDuration }}"
          description: Clients will reject the certificate once it has expired. Replace the file in place; nodes reload it automatically.
      - alert: MailClusterNodeRestarts
        expr: |-
          changes(process_start_time_seconds[15m]) > 2
          and on (cluster, namespace, job, pod, instance) mailcluster:node_up
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has restarted more than twice in 15 minutes"
          description: Check the end of the previous run's log. A process that is killed for exceeding its memory limit logs nothing.
      - alert: MailClusterStoreFails
        expr: increase(mailcluster_store_units_failed_total[5m]) > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot write to the database"
          description: Senders get a 451 reply and will retry. Check /health/ready and PostgreSQL.
          runbook_url: docs/troubleshooting.md#the-database-accepts-no-writes
      - alert: MailClusterCommitsLost
        expr: mailcluster_store_commits_lost == 1
        labels: { severity: critical }
        annotations:
          summary: "The database has lost commits, and {{ $labels.instance }} has stopped writing"
          description: Acknowledged mail or changes are missing, and the host serves nobody. Put the right database back, or accept the restore.
          runbook_url: docs/backup.md#accept-a-restored-store
      - alert: MailClusterDatabaseUnwritable
        expr: mailcluster_store_unwritable == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has had no writable database for two minutes"
          description: The primary is down, read-only or full, or it lacks its synchronous standby. The node resumes by itself when that ends.
          runbook_url: docs/troubleshooting.md#the-database-accepts-no-writes
      - alert: MailClusterRegionFailed
        expr: mailcluster_cluster_region_failed == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "The shard region of {{ $labels.instance }} has stopped"
          description: The node cannot reach any mailbox, and no liveness probe has restarted it. Restart it.
          runbook_url: docs/troubleshooting.md#the-liveness-probe-fails
      - alert: MailClusterCommitsSlow
        # The second case is a quiet node, which does not commit every five minutes.
        expr: |-
          histogram_quantile(0.99, sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance, le) (rate(mailcluster_store_commit_duration_seconds_bucket[5m]))) > 1
          or (
            histogram_quantile(0.5, sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance, le) (rate(mailcluster_store_commit_duration_seconds_bucket[1h]))) > 1
            and sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (increase(mailcluster_store_commit_duration_seconds_count[1h])) > 2
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Database commits on {{ $labels.instance }} take longer than a second (p99)"
          description: Check PostgreSQL's disk and its synchronous standbys. Every 250 reply to a message waits for them.
      - alert: MailClusterDatabaseLoginRefused
        expr: mailcluster_store_login_refused == 1
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: "PostgreSQL refuses the login of {{ $labels.instance }}"
          description: "The node works only while its open connections last. Update the password file, or change Store.ConnectionString and reload."
          runbook_url: docs/postgresql.md#change-the-database-password
      - alert: MailClusterDatabaseDistant
        expr: mailcluster_store_round_trip_seconds > 0.05
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "A round trip from {{ $labels.instance }} to PostgreSQL takes longer than 50 ms"
          description: "Every command waits for several round trips. Check the network and the load of the server."
      - alert: MailClusterDatabaseTransactionOpen
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_store_oldest_transaction_seconds) > 600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "A transaction in PostgreSQL has been open for more than ten minutes"
          description: "It holds back VACUUM, so deliveries get slower. Run `mailcluster doctor` to see its session."
      - alert: MailClusterLaneFull
        expr: rate(mailcluster_store_lane_full_total[5m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is rejecting writes because its commit queue is full"
          description: Writes arrive faster than the database can commit them. Senders get 451 4.3.0.
      - alert: MailClusterSpoolOld
        # Outbound mail may wait in the spool for days, so the alert also requires a deferred local delivery.
        expr: >-
          max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_spool_oldest_age_seconds) > 600
          and sum by (cluster, namespace, job, app_kubernetes_io_instance) (increase(mailcluster_spool_attempts_total{verdict="deferred"}[15m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Messages are stuck in the spool because delivery to a local mailbox keeps failing
          description: "Run `mailcluster queue list` to see the mailbox and the last error."
      - alert: MailClusterMailHeld
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance) (
            (mailcluster_outbound_held_total unless last_over_time(mailcluster_outbound_held_total[1d] offset 15m))
            or increase(mailcluster_outbound_held_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: Outbound mail is on hold because a user has exceeded the recipient limit
          description: "The user's password may have been stolen. Run `mailcluster queue list --held` to find the user, and see docs/outbound.md for what to do."
      - alert: MailClusterPoolWithoutNode
        # Deferred mail is retried at least every two hours.
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance) (
            (mailcluster_outbound_pool_attempts_total{result="no_address"} unless last_over_time(mailcluster_outbound_pool_attempts_total{result="no_address"}[1d] offset 2h))
            or increase(mailcluster_outbound_pool_attempts_total{result="no_address"}[2h])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: Outbound mail was deferred because no node has an address of its source pool
          description: "Run `mailcluster pool list` to find the pool, and see docs/sending.md for what to do."
      - alert: MailClusterNothingLeaves
        # Failed attempts distinguish an outage from a quiet night. An unreachable host is retried within two hours.
        expr: |-
          max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_spool_length) > 100
          and sum by (cluster, namespace, job, app_kubernetes_io_instance) (
            (mailcluster_outbound_recipients_total{verdict=~"deferred|unreachable"} unless last_over_time(mailcluster_outbound_recipients_total{verdict=~"deferred|unreachable"}[1h] offset 3h))
            or increase(mailcluster_outbound_recipients_total{verdict=~"deferred|unreachable"}[3h])
          ) > 0
          unless sum by (cluster, namespace, job, app_kubernetes_io_instance) (
            (mailcluster_outbound_recipients_total{verdict="taken"} unless last_over_time(mailcluster_outbound_recipients_total{verdict="taken"}[1h] offset 1h))
            or increase(mailcluster_outbound_recipients_total{verdict="taken"}[1h])
          ) > 0
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} messages are queued, and no remote server has accepted any for an hour"
          description: "Run `mailcluster queue why` to see the replies of remote servers. Outbound port 25 may be blocked, DNS may be down, or your IP address may be on a blocklist."
          runbook_url: docs/troubleshooting.md#mail-stays-in-the-queue
      - alert: MailClusterDestinationStuck
        # Every host has some mail for full mailboxes and dead domains. So the queue must have grown in six hours, and by
        # more than the destination accepts in an hour. It must also exceed the share of a newsletter that usually waits.
        # A large queue also counts if it no longer grows.
        # Greylisting ends before "for" does. max_over_time bridges the move of a queue to another node.
        expr: |-
          max_over_time(mailcluster:outbound_queue_length:sum[5m])
          and max_over_time(mailcluster:outbound_queue_age:max[5m]) > 1800
          and (
            (max_over_time(mailcluster:outbound_queue_length:sum[5m]) - mailcluster:outbound_queue_length:sum offset 6h or max_over_time(mailcluster:outbound_queue_length:sum[5m])) > 5
            > (mailcluster:outbound_taken:increase1h or 0 * max_over_time(mailcluster:outbound_queue_length:sum[5m]))
            > 0.05 * (mailcluster:outbound_taken:increase6h or 0 * max_over_time(mailcluster:outbound_queue_length:sum[5m]))
            or max_over_time(mailcluster:outbound_queue_length:sum[5m]) > 100
            > (mailcluster:outbound_taken:increase6h or 0 * max_over_time(mailcluster:outbound_queue_length:sum[5m]))
          )
        for: 40m
        labels: { severity: warning }
        annotations:
          summary: "Outbound mail for {{ $value }} recipients at {{ $labels.destination }} is stuck in the queue"
          description: "Senders get delay notices after four hours. Run `mailcluster queue destinations` to see the last reply of the destination."
          runbook_url: docs/troubleshooting.md#mail-stays-in-the-queue
      - alert: MailClusterPerhapsSentTwice
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (
            (mailcluster_outbound_perhaps_twice_total unless last_over_time(mailcluster_outbound_perhaps_twice_total[1d] offset 15m))
            or increase(mailcluster_outbound_perhaps_twice_total[15m])
          ) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} could not record that remote servers accepted messages"
          description: Recipients may get these messages twice. The log lists the messages. Check /health/ready and PostgreSQL.
      - alert: MailClusterMilterAway
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance, reason) (increase(mailcluster_milter_failures_total[5m])) > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "A milter on {{ $labels.instance }} is failing ({{ $labels.reason }})"
          description: The milter's WhenUnavailable setting decides what happens to mail in the meantime. By default, mail is deferred. The log names the milter.
      - alert: MailClusterResourceShort
        expr: mailcluster_resource_short == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is refusing new mail because it is low on {{ $labels.resource }}"
          description: Senders get 452 4.3.1, but users can still read mail. Add disk space or memory, or let the autoscaler add nodes.
      - alert: MailClusterTurnsAway
        expr: sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_edge_connections_shed_total[5m])) > 0.1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is overloaded and is rejecting new connections"
          description: Existing connections are still served. The labels of mailcluster_edge_connections_shed_total show which clients are rejected and why. Add nodes if their CPUs are busy, and otherwise check PostgreSQL.
      - alert: MailClusterDescriptorsShort
        expr: |-
          process_open_fds / process_max_fds > 0.8
          and on (cluster, namespace, job, pod, instance) mailcluster:node_up
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses more than 80 % of its file descriptors"
          description: Each connection uses one file descriptor. Raise the open file limit or add nodes.
      - alert: MailClusterTemporaryRefusals
        # The replies of greylisting do not count.
        expr: |-
          (
            sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_edge_replies_total{protocol="smtp",class="4"}[10m]))
            - sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_greylist_checks_total{result=~"new|early"}[10m]))
            or sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_edge_replies_total{protocol="smtp",class="4"}[10m]))
          )
          / sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_edge_replies_total{protocol="smtp"}[10m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "More than 20 % of the SMTP replies from {{ $labels.instance }} are temporary failures (4xx)"
          description: Either rate limits are holding back a flood, or the store is not responding. The reason label of the refusal metrics shows which.
      - alert: MailClusterCommandsFail
        # A few failures on a quiet protocol fire it only if they occur in three half hours in a row.
        expr: |-
          (
            sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (rate(mailcluster_command_duration_seconds_count{result="failed"}[5m]))
            / sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (rate(mailcluster_command_duration_seconds_count[5m])) > 0.05
            and sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (increase(mailcluster_command_duration_seconds_count{result="failed"}[5m])) >= 5
          )
          or (
            mailcluster:commands_failed:ratio30m > 0.05
            and mailcluster:commands_failed:ratio30m offset 30m > 0.05
            and mailcluster:commands_failed:ratio30m offset 1h > 0.05
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value | humanizePercentage }} of the {{ $labels.protocol }} commands fail"
          description: The server cannot do these commands. Wrong passwords and other refusals do not count. Check /health/ready.
          runbook_url: docs/troubleshooting.md#commands-fail
      - alert: MailClusterCommandsSlow
        # On a quiet protocol, half of the commands must be slow.
        expr: |-
          (
            histogram_quantile(0.95, sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol, le) (rate(mailcluster_command_duration_seconds_bucket[5m]))) > 2.5
            and sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (increase(mailcluster_command_duration_seconds_count[5m])) >= 100
          )
          or (
            histogram_quantile(0.5, sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol, le) (rate(mailcluster_command_duration_seconds_bucket{result="ok"}[30m]))) > 2.5
            and sum by (cluster, namespace, job, app_kubernetes_io_instance, protocol) (increase(mailcluster_command_duration_seconds_count{result="ok"}[30m])) >= 10
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "One in twenty {{ $labels.protocol }} commands takes longer than {{ $value | humanizeDuration }}"
          description: Users notice this. The slow log (event 1040) says what the commands wait for.
          runbook_url: docs/troubleshooting.md#mail-is-slow
      - alert: MailClusterMailboxesReload
        expr: rate(mailcluster_mailbox_reloads_total[10m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Mailboxes on {{ $labels.instance }} are repeatedly reloaded from the database"
          description: Writes keep failing, or shards keep moving between nodes. Check the log for store errors.
      - alert: MailClusterShardsWithoutHome
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_cluster_shards_moving) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Some mailboxes have had no owning node for a minute
          description: "No node is taking over the shards of a dead node. Run `mailcluster cluster status` and check PostgreSQL."
          runbook_url: docs/cluster.md#what-happens-when-something-fails
      - alert: MailClusterLeaseRenewalsFail
        expr: increase(mailcluster_cluster_lease_renewals_total{outcome!="renewed"}[5m]) > 3
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has repeatedly failed to renew its cluster lease"
          description: A node that cannot renew its lease in time (15 seconds by default) gives up its mailboxes. Check CPU load, the network and PostgreSQL.
  - name: mailcluster-dependencies
    rules:
      - alert: MailClusterDependencyDown
        # One message that times out keeps a milter's series at 0 for 15 minutes, although the probes succeed.
        expr: |-
          mailcluster_dependency_up{dependency=~"resolver|smart_host|door|master_key"} == 0
          or max_over_time(mailcluster_dependency_up{dependency="milter"}[15m]) == 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot use an outside service: {{ $labels.dependency }}{{ with $labels.name }} {{ . }}{{ end }}"
          description: "Mail or logins wait until it works again. The node's log gives the cause, and docs/dependencies.md says what to do."
          runbook_url: docs/alerts.md#outside-services-and-certificates
      - alert: MailClusterDependencyDown
        expr: mailcluster_dependency_up{dependency!~"resolver|smart_host|door|master_key"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot use an outside service: {{ $labels.dependency }}{{ with $labels.name }} {{ . }}{{ end }}"
          description: "The node's log gives the cause. docs/dependencies.md says what happens to mail, and what to do."
  - name: mailcluster-domains
    rules:
      - alert: MailClusterCertificatesStuck
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_acme_names{state="failed"}) > 0
        for: 6h
        labels: { severity: warning }
        annotations:
          summary: "The CA has refused certificates for {{ $value }} names for six hours"
          description: "Run `mailcluster certificate list` to see why."
      - alert: MailClusterCertificatesNotRenewed
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance, state) (mailcluster_acme_names{state=~"expiring|expired"}) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The certificates of {{ $value }} names are {{ $labels.state }}"
          description: "Their renewal keeps failing. Run `mailcluster certificate list` to see why."
      - alert: MailClusterDirectorySyncFails
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_directory_failing) > 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The LDAP sync of {{ $value }} tenants has failed or stopped"
          description: "New and disabled users are not copied. Run `mailcluster directory show` for the tenant to see why."
  - name: mailcluster-objects
    rules:
      - alert: MailClusterObjectStoreUnwritable
        expr: mailcluster_objects_writable == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write to the object store"
          description: "New bodies go into the database, which now grows about ten times as fast. No mail is refused. Run `mailcluster store status` to see the error."
      - alert: MailClusterPackingFailing
        expr: mailcluster_objects_packing_failing == 1
        for: 2h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot write some packs of cold mail"
          description: "Old mail stays in the database, or sparse packs stay in the bucket. No mail is harmed. Run `mailcluster store status` and `mailcluster jobs` to see the error."
      - alert: MailClusterBucketUnclaimed
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_objects_unclaimed) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The database does not own its bucket
          description: "New bodies fill the database. Run `mailcluster store status` for the reason. A restored or moved database needs `mailcluster store claim`."
          runbook_url: docs/object-storage.md#when-the-object-store-fails
      - alert: MailClusterBucketOutdated
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_objects_outdated) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: The bucket is older than the database
          description: "It may lack mail. Run `mailcluster store audit --repair`, and then `restore-backup` for the users that it still lists."
          runbook_url: docs/object-storage.md#repair-lost-messages
      - alert: MailClusterObjectsUnreadable
        # The second case is a quiet node: few reads, but none succeeds.
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (rate(mailcluster_objects_read_failures_total{reason="unavailable"}[5m])) > 0
          or (
            sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (increase(mailcluster_objects_read_failures_total{reason="unavailable"}[1h])) >= 2
            and sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance) (increase(mailcluster_objects_requests_total{operation="get",result="ok"}[1h])) == 0
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} cannot read from the object store"
          description: "Clients get temporary errors for large messages that are not cached. Run `mailcluster store status`, and check the S3 server and the credentials."
          runbook_url: docs/object-storage.md#when-the-object-store-fails
      - alert: MailClusterObjectsLost
        expr: |-
          sum by (cluster, namespace, job, app_kubernetes_io_instance, reason) (
            (mailcluster_objects_read_failures_total{reason=~"missing|damaged"} unless last_over_time(mailcluster_objects_read_failures_total{reason=~"missing|damaged"}[1d] offset 1h))
            or increase(mailcluster_objects_read_failures_total{reason=~"missing|damaged"}[1h])
          ) > 0
        labels: { severity: critical }
        annotations:
          summary: "The object of a stored message is {{ $labels.reason }}"
          description: "Clients get temporary errors for the message until it is readable again, or its loss is confirmed. Run `mailcluster store audit`, and check the S3 server."
          runbook_url: docs/object-storage.md#lost-messages
      - alert: MailClusterLossSuspected
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_objects_suspected) > 0
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} stored messages cannot be read"
          description: "They count as lost after 24 hours. Run `mailcluster store audit` to list them, and repair them from a copy of the bucket or a backup."
          runbook_url: docs/object-storage.md#lost-messages
      - alert: MailClusterLossConfirmed
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_objects_lost - min_over_time(mailcluster_objects_lost[1d])) > 0
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} stored messages have been recorded as lost in the last day"
          description: "Their users get notices instead. Run `mailcluster store audit` to list them, and repair them from a copy of the bucket or a backup."
          runbook_url: docs/object-storage.md#lost-messages
      - alert: MailClusterObjectStoreSlow
        expr: >-
          histogram_quantile(0.9, sum by (cluster, namespace, job, app_kubernetes_io_instance, pod, instance, le) (rate(mailcluster_objects_request_duration_seconds_bucket[10m]))) > 2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Object store requests from {{ $labels.instance }} take longer than two seconds (p90)"
          description: "Senders and readers of large messages wait for these requests. After Store.Objects.Timeout, a new body goes into the database instead."
      - alert: MailClusterBodiesNotMoved
        expr: |-
          max by (cluster, namespace, job, app_kubernetes_io_instance) (mailcluster_objects_unmoved) > 0
          and sum by (cluster, namespace, job, app_kubernetes_io_instance) (increase(mailcluster_objects_moved_total[1h])) == 0
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} bodies are waiting in the database, and none has been moved for two hours"
          description: "These bodies were stored while the object store was unavailable. Run `mailcluster store status` to see why they are not moved."
  - name: mailcluster-jobs
    rules:
      - alert: MailClusterJobOverdue
        expr: max by (cluster, namespace, job, app_kubernetes_io_instance, name) (mailcluster_job_overdue) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The background job {{ $labels.name }} is overdue"
          description: "The job keeps failing, or it hangs. Run `mailcluster jobs` to see its node and its error."
