-- Fills a PostgreSQL store with :users mailboxes, twenty to a tenant, for large_host.py. Every tenant is set up alike.
-- The table "destination" has the remote domains with their shards. All ids lie above those that a node gives out.
SET synchronous_commit = off;
SET work_mem = '256MB';
SELECT 1000000000 AS base, (extract(epoch FROM now()) * 1000)::bigint AS now, 86400000 AS day \gset

CREATE TEMPORARY VIEW t AS
    SELECT n, :base + n::bigint AS id, 'customer' || n || '.test' AS name FROM generate_series(0, :users / 20 - 1) n;
CREATE TEMPORARY VIEW u AS
    SELECT n, :base + n::bigint AS id, :base + n::bigint / 20 AS tenant, 'member' || n % 20 AS name,
           'member' || n % 20 || '@customer' || n / 20 || '.test' AS address
    FROM generate_series(0, :users - 1) n;

-- Tenants, with limits, a quarantine, a sender list and an alias. One in ten has a retention and a source pool.
INSERT INTO tenant (id, name, folded, total_octets, retention_days)
    SELECT id, name, name, 1e12, CASE WHEN n % 10 = 0 THEN 365 END FROM t;
INSERT INTO domain (id, tenant, name, folded) SELECT id, id, name, name FROM t;
INSERT INTO source_address VALUES ('bulk', '127.0.0.2', 'bulk.example.test');
INSERT INTO tenant_sending SELECT id, 'tenantRecipientsPerDay', '10000' FROM t;
INSERT INTO tenant_sending SELECT id, 'pool', 'bulk' FROM t WHERE n % 10 = 0;
INSERT INTO tenant_quarantine (tenant, keep_for) SELECT id, 14 * :day FROM t;
INSERT INTO tenant_sender SELECT id, 'junk.test', 0, :now FROM t;
INSERT INTO alias (domain, folded, local_part) SELECT id, 'info', 'info' FROM t;
INSERT INTO alias_target SELECT id, 'info', 0, 'member0@' || name FROM t;

-- Users, with the password of the first seeded user.
INSERT INTO account (id, tenant, domain, local_part, folded, salt, iterations, stored_key, server_key)
    SELECT u.id, u.tenant, u.tenant, name, name, salt, iterations, stored_key, server_key
    FROM u, account WHERE folded = 'user0001';
INSERT INTO mailbox (id, tenant) SELECT id, tenant FROM u;
INSERT INTO folder (mailbox, id, name, uidvalidity) SELECT id, 1, 'INBOX', 1 FROM u;
INSERT INTO sieve_script
    SELECT id, 0, 'main', 1, :now, 'if header :contains "subject" "offer" { discard; }' FROM u WHERE n % 10 < 3;
INSERT INTO user_sender SELECT id, 'pest@junk.test', 0, :now FROM u WHERE n % 5 = 0;
INSERT INTO auto_reply SELECT id, 'Away', 'I am away.', 0, :now + :day FROM u WHERE n % 20 = 7;
INSERT INTO account_sending SELECT id, 'userRecipientsPerDay', '500' FROM u WHERE n % 20 = 8;
INSERT INTO send_as SELECT id, '*@' || split_part(address, '@', 2), 0 FROM u WHERE n % 20 = 9;
INSERT INTO recent_login SELECT id, 'imap', '192.0.2.1', :now FROM u WHERE n % 5 = 0;
INSERT INTO audit (at, actor, role, source, action, tenant, account, target, changes)
    SELECT :now, 'host', 0, '', 'user.add', tenant, id, address, '[]' FROM u WHERE n % 5 = 0;

-- Each domain has a certificate and a DKIM key, and one tenant in ten has a directory. None of them is due. The keys
-- are placeholders, because no measured step signs or uses TLS.
INSERT INTO certificate (domain, subject, folded, queue, due, progress, version, names, directory, not_before,
                         not_after)
    SELECT id, name, name, 1, :now + :day + n, '{"names":[{"name":"mail.' || name || '","check":"Here"}]}', id,
           'mail.' || name, :'authority', :now - :day, :now + 89::bigint * :day
    FROM t;
INSERT INTO certificate_key (domain, subject, chain, private_key) SELECT id, name, repeat('A', 1500), '\x3000' FROM t;
INSERT INTO signing_key SELECT name, 'first', 'rsa-sha256', '\x3000', :now, 1, :now FROM t;
INSERT INTO tenant_directory (tenant, settings, next_sync, last_success)
    SELECT id, json_build_object(
               'servers', ARRAY['ldaps://127.0.0.1:1'], 'domain', name, 'baseDn', NULL, 'bindDn', NULL,
               'caCertificates', NULL, 'userFilter', NULL, 'groupFilter', NULL, 'mailAttribute', 'mail',
               'aliasAttributes', ARRAY['proxyAddresses'], 'intervalSeconds', 86400, 'suspendLimit', NULL,
               'keepLocalUsers', true),
           :now + :day + n, :now
    FROM t WHERE n % 10 = 0;

-- One user in ten has an empty calendar.
INSERT INTO collection SELECT id, 1, 1, 'work', 1, 0, 0, 0, 0, '' FROM u WHERE n % 10 = 0;

-- For each user: one deferred message, one in quarantine and one greylist entry.
INSERT INTO body (id, octets, chunks, head) VALUES (:base, 18, 0, E'Subject: a\r\n\r\nb.\r\n'::text::bytea);
INSERT INTO spool (id, tenant, shard, local, body, octets, wire_octets, sender, recipient, queued, attempts,
                   next_attempt, last_error, destination, mailbox, body_type)
    SELECT id, tenant, d.shard, false, :base, 18, 18, address, 'someone@' || d.name, :now, 1, :now + :day / 4 + u.n,
           '451 4.3.0 Try again later', d.name, 0, '7BIT'
    FROM u JOIN destination d ON d.n = u.n % 1000;
INSERT INTO spool (id, tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox, queued,
                   next_attempt, traits, marks, body_type)
    SELECT :base + id, tenant, div(mod(id * 11400714819323198485, 18446744073709551616), 18014398509481984), true,
           :base, 18, 18, 'offers@junk.test', address, id, :now - :users + n, 253402300799999, 4, 32, '7BIT'
    FROM u;
INSERT INTO quarantine (id, domain, mailbox, received, expires, author, subject, reason, words)
    SELECT :base + id, tenant, id, :now - :users + n, :now + :day + n, 'offers@junk.test', 'Offer', 'junk', 'offer'
    FROM u;
INSERT INTO greylist (id, first_seen, expires) SELECT id, :now, :now + :day + n FROM u;

-- A running host has merged its totals, and compared its domains with their certificates.
BEGIN;
DELETE FROM changed_domain;
ALTER TABLE usage_total DISABLE TRIGGER sum_merged_usage;
UPDATE usage_total SET writer = 0 WHERE abs(scope) >= :base;
ALTER TABLE usage_total ENABLE TRIGGER sum_merged_usage;
INSERT INTO merged_usage AS m VALUES (0, :users, 0, 0, 0) ON CONFLICT (month) DO UPDATE SET users = m.users + :users;
UPDATE counter SET writer = 0 WHERE scope >= :base;
COMMIT;

VACUUM ANALYZE;
CHECKPOINT;
