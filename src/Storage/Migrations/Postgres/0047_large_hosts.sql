CREATE INDEX tenant_sending_pool ON tenant_sending (value, tenant, name) WHERE name IN ('pool', 'forwardPool');
CREATE INDEX domain_setting_pool ON domain_setting (value, domain, name) WHERE name IN ('pool', 'forwardPool');

CREATE TRIGGER count_inserted_rows AFTER INSERT ON tenant REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('1');
CREATE TRIGGER count_deleted_rows AFTER DELETE ON tenant REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('-1');
CREATE TRIGGER count_inserted_rows AFTER INSERT ON domain REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('1');
CREATE TRIGGER count_deleted_rows AFTER DELETE ON domain REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('-1');

-- The sum of all tenants' merged rows in usage_total. No commit of mail writes those rows, so none waits for this one.
CREATE TABLE merged_usage (
    month integer PRIMARY KEY,
    users bigint NOT NULL,
    messages bigint NOT NULL,
    octets bigint NOT NULL,
    received bigint NOT NULL
) WITH (fillfactor = 10);

CREATE FUNCTION sum_merged_usage() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO merged_usage AS m VALUES (
        NEW.month, NEW.users - coalesce(OLD.users, 0),
        NEW.messages - coalesce(OLD.messages, 0), NEW.octets - coalesce(OLD.octets, 0),
        NEW.received - coalesce(OLD.received, 0))
    ON CONFLICT (month) DO UPDATE SET users = m.users + EXCLUDED.users, messages = m.messages + EXCLUDED.messages,
        octets = m.octets + EXCLUDED.octets, received = m.received + EXCLUDED.received;
    RETURN NULL;
END
$$;

-- A merged row is deleted only if it is empty or its month has expired, so deletions need no trigger.
CREATE TRIGGER sum_merged_usage AFTER INSERT OR UPDATE ON usage_total
    FOR EACH ROW WHEN (NEW.writer = 0 AND NEW.scope < 0) EXECUTE FUNCTION sum_merged_usage();

INSERT INTO counter (name, scope, writer, total)
SELECT 'tenant', 0, 0, count(*) FROM tenant UNION ALL SELECT 'domain', 0, 0, count(*) FROM domain;

INSERT INTO merged_usage SELECT month, sum(users), sum(messages), sum(octets), sum(received) FROM usage_total
WHERE writer = 0 AND scope < 0 GROUP BY month;

-- The host's totals are the sums of these rows.
CREATE VIEW host_usage AS
SELECT month, users, messages, octets, received FROM merged_usage
UNION ALL SELECT month, users, messages, octets, received FROM usage_total WHERE writer <> 0 AND scope < 0;

CREATE VIEW host_size AS
SELECT (SELECT coalesce(sum(total), 0)::bigint FROM counter WHERE name = 'tenant') AS tenants,
    (SELECT coalesce(sum(total), 0)::bigint FROM counter WHERE name = 'domain') AS domains;

-- The domains whose certificate rows may be out of date: new, renamed and removed ones, and those that lost a key.
CREATE TABLE changed_domain (id bigint PRIMARY KEY);

CREATE FUNCTION note_changed_domain() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_TABLE_NAME <> 'domain' THEN
        INSERT INTO changed_domain VALUES (OLD.domain) ON CONFLICT DO NOTHING;
    ELSIF TG_OP <> 'DELETE' OR EXISTS (SELECT FROM certificate WHERE domain = OLD.id) THEN
        INSERT INTO changed_domain VALUES (coalesce(NEW.id, OLD.id)) ON CONFLICT DO NOTHING;
    ELSE
        DELETE FROM changed_domain WHERE id = OLD.id;
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER note_changed_domain AFTER INSERT OR DELETE OR UPDATE OF folded ON domain
    FOR EACH ROW EXECUTE FUNCTION note_changed_domain();
CREATE TRIGGER note_deleted_key AFTER DELETE ON certificate_key FOR EACH ROW EXECUTE FUNCTION note_changed_domain();
CREATE TRIGGER note_discarded_key AFTER UPDATE OF private_key ON certificate_key
    FOR EACH ROW WHEN (NEW.private_key IS NULL) EXECUTE FUNCTION note_changed_domain();

-- These counters are the two parts of CertificateChecksum.
CREATE FUNCTION count_certificates() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT part.name, 0, pg_backend_pid(), TG_ARGV[0]::bigint * sum(part.value)
    FROM changed,
        LATERAL (VALUES ('certificates', 1), ('certificate_versions', version % 1000000007)) part (name, value)
    WHERE version > 0 AND domain >= 0 GROUP BY part.name
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE TRIGGER count_inserted_certificates AFTER INSERT ON certificate REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_certificates('1');
CREATE TRIGGER count_deleted_certificates AFTER DELETE ON certificate REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_certificates('-1');
CREATE TRIGGER count_old_certificates AFTER UPDATE ON certificate REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_certificates('-1');
CREATE TRIGGER count_new_certificates AFTER UPDATE ON certificate REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_certificates('1');

INSERT INTO changed_domain SELECT id FROM domain UNION SELECT domain FROM certificate;

INSERT INTO counter (name, scope, writer, total)
SELECT 'certificates', 0, 0, count(*) FROM certificate WHERE version > 0 AND domain >= 0
UNION ALL SELECT 'certificate_versions', 0, 0, coalesce(sum(version % 1000000007), 0) FROM certificate
    WHERE version > 0 AND domain >= 0;

CREATE VIEW certificate_checksum AS
SELECT (SELECT coalesce(sum(total), 0)::bigint FROM counter WHERE name = 'certificates') AS certificates,
    (SELECT coalesce(sum(total), 0)::bigint FROM counter WHERE name = 'certificate_versions') AS versions;
