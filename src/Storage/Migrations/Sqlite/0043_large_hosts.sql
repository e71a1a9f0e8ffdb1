CREATE INDEX tenant_sending_pool ON tenant_sending (value, tenant, name) WHERE name IN ('pool', 'forwardPool');
CREATE INDEX domain_setting_pool ON domain_setting (value, domain, name) WHERE name IN ('pool', 'forwardPool');

-- PostgreSQL keeps counters behind these views. Here a counter would cost every delivery more than the views cost.
CREATE VIEW host_usage AS SELECT month, users, messages, octets, received FROM usage_total WHERE scope < 0;

CREATE VIEW host_size AS SELECT (SELECT count(*) FROM tenant) AS tenants, (SELECT count(*) FROM domain) AS domains;

CREATE VIEW certificate_checksum AS
SELECT count(*) AS certificates, coalesce(sum(version % 1000000007), 0) AS versions FROM certificate
WHERE version > 0 AND domain >= 0;

-- The domains whose certificate rows may be out of date: new, renamed and removed ones, and those that lost a key.
CREATE TABLE changed_domain (id INTEGER PRIMARY KEY);

INSERT INTO changed_domain SELECT id FROM domain UNION SELECT domain FROM certificate;

CREATE TRIGGER note_new_domain AFTER INSERT ON domain BEGIN
    INSERT INTO changed_domain VALUES (NEW.id) ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER note_renamed_domain AFTER UPDATE OF folded ON domain BEGIN
    INSERT INTO changed_domain VALUES (NEW.id) ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER note_removed_domain AFTER DELETE ON domain BEGIN
    DELETE FROM changed_domain WHERE id = OLD.id;
    INSERT INTO changed_domain SELECT DISTINCT domain FROM certificate WHERE domain = OLD.id;
END;

CREATE TRIGGER note_deleted_key AFTER DELETE ON certificate_key BEGIN
    INSERT INTO changed_domain VALUES (OLD.domain) ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER note_discarded_key AFTER UPDATE OF private_key ON certificate_key WHEN NEW.private_key IS NULL BEGIN
    INSERT INTO changed_domain VALUES (OLD.domain) ON CONFLICT DO NOTHING;
END;
