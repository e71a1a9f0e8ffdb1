-- Completes the tenant of the recorded script with the rows that otherwise take a directory server or a person's own login.
UPDATE account SET directory_key = 'guid', directory_suspended = 1, directory_no_login = 1, contained = 1, is_shared =
    1, copies_sent = 1, must_change_password = 1, retention_days = 400 WHERE folded = 'dee' AND tenant = (SELECT id
    FROM tenant WHERE name = 'full.test');
UPDATE alias SET from_directory = 1, from_group = 1 WHERE folded = 'staff' AND domain = (SELECT id FROM domain WHERE
    name = 'full.test');
UPDATE account SET is_master = 1 WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant WHERE name = 'full.test');
INSERT INTO share (mailbox, kind, name, grantee, rights) SELECT a.id, 2, 'Work', g.id, 3 FROM account a, (SELECT id
    FROM account WHERE folded = 'bob' AND tenant = (SELECT id FROM tenant WHERE name = 'full.test') UNION ALL SELECT
    -2 * id FROM user_group WHERE tenant = (SELECT id FROM tenant WHERE name = 'full.test') UNION ALL SELECT -2 * id -
    1 FROM tenant WHERE name = 'full.test') g WHERE a.folded = 'ann' AND a.tenant = (SELECT id FROM tenant WHERE name
    = 'full.test');
INSERT INTO share (mailbox, kind, name, grantee, rights) SELECT a.id, 1, '', b.id, 2051 FROM account a, account b
    WHERE a.folded = 'dee' AND b.folded = 'ann' AND a.tenant = (SELECT id FROM tenant WHERE name = 'full.test') AND
    b.tenant = a.tenant;
UPDATE account SET provider_subject = 'https://id.far.test oid=1', external_id = 'e1', given_name = 'Änn', family_name
    = 'Lee' WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant WHERE name = 'full.test');
UPDATE administrator SET provider_subject = 'https://id.far.test oid=2' WHERE tenant = (SELECT id FROM tenant WHERE
    name = 'full.test');
UPDATE account SET void_before = 1000 WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant WHERE name =
    'full.test');
UPDATE account SET language = 'en', browser_language = 'de' WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant
    WHERE name = 'full.test');
INSERT INTO jmap_identity SELECT id, '@', '@', '{"textSignature":"Ann"}' FROM account WHERE folded = 'ann' AND tenant
    = (SELECT id FROM tenant WHERE name = 'full.test');
UPDATE auto_reply SET html = '<p>Away.</p>', as_given = '{"textBody":null}' WHERE mailbox = (SELECT id FROM account
    WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant WHERE name = 'full.test'));
UPDATE tenant SET language = 'en' WHERE name = 'full.test';
INSERT INTO former_user SELECT id, 7, 'eve@gone.test', 'https://id.gone.test oid=7', 'e7', 'key', 1, 4000000000000, 1
    FROM tenant WHERE name = 'full.test';
INSERT INTO recovery_address SELECT id, 'b@far.test', 0 FROM account WHERE folded = 'bob' AND tenant = (SELECT id FROM
    tenant WHERE name = 'full.test');
INSERT INTO recovery_address SELECT -id, 'it@far.test', 0 FROM administrator WHERE tenant = (SELECT id FROM tenant
    WHERE name = 'full.test');
UPDATE user_group SET external_id = 'e3' WHERE tenant = (SELECT id FROM tenant WHERE name = 'full.test');
INSERT INTO complaint_hold SELECT id, 1, 1 FROM account WHERE folded = 'dee' AND tenant = (SELECT id FROM tenant WHERE
    name = 'full.test');
INSERT INTO user_lock SELECT id, 'Pay.', 4000000000000 FROM account WHERE folded = 'dee' AND tenant = (SELECT id FROM
    tenant WHERE name = 'full.test');
INSERT INTO tenant_lock SELECT id, 'Pay.', 4000000000000 FROM tenant WHERE name = 'full.test';
UPDATE account SET suspended_by = 10, own_storage_octets = 5000000, own_retention_days = 300, switches_off = 8,
    switches_on = 2 WHERE folded = 'dee' AND tenant = (SELECT id FROM tenant WHERE name = 'full.test');
UPDATE tenant SET switches_off = 2 WHERE name = 'full.test';
UPDATE domain SET own_storage_octets = 7000000000, own_retention_days = 30000 WHERE name = 'full.test';
UPDATE domain SET was_claimed = 1 WHERE name = 'full.test';
INSERT INTO domain_claim (tenant, ascii_name, name, proof, created) SELECT id, 'next' || id || '.test', 'next' || id
    || '.test', 'proof', 1 FROM tenant WHERE name = 'full.test';
