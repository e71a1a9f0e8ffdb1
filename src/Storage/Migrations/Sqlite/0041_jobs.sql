-- The progress of background jobs. "resume_at" is the job's own text for the place of its next batch.
CREATE TABLE job (
    name TEXT PRIMARY KEY,
    resume_at TEXT NOT NULL DEFAULT '',
    last_success INTEGER NOT NULL DEFAULT 0
) WITHOUT ROWID;

-- Sizes of large tables. "scope" is the id of a domain or tenant, or 0. "writer" is always 0: only PostgreSQL needs it.
CREATE TABLE counter (
    name TEXT NOT NULL,
    scope INTEGER NOT NULL,
    writer INTEGER NOT NULL,
    total INTEGER NOT NULL,
    PRIMARY KEY (name, scope, writer)
) WITHOUT ROWID;

INSERT INTO counter (name, scope, writer, total)
SELECT 'spool', 0, 0, count(*) FROM spool
UNION ALL SELECT 'greylist', 0, 0, count(*) FROM greylist
UNION ALL SELECT 'quarantine', 0, 0, count(*) FROM quarantine
UNION ALL SELECT 'quarantine_of_domain', domain, 0, count(*) FROM quarantine GROUP BY domain
UNION ALL SELECT 'audit_of_tenant', tenant, 0, count(*) FROM audit GROUP BY tenant
UNION ALL SELECT 'trace_events', 0, 0, coalesce(sum(events), 0) FROM trace_block
UNION ALL SELECT 'released_objects', 0, 0, count(*) FROM loose_object WHERE state = 1;

CREATE TRIGGER count_inserted_spool AFTER INSERT ON spool BEGIN
    UPDATE counter SET total = total + 1 WHERE name = 'spool';
END;

CREATE TRIGGER count_deleted_spool AFTER DELETE ON spool BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'spool';
END;

CREATE TRIGGER count_inserted_greylist AFTER INSERT ON greylist BEGIN
    UPDATE counter SET total = total + 1 WHERE name = 'greylist';
END;

CREATE TRIGGER count_deleted_greylist AFTER DELETE ON greylist BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'greylist';
END;

CREATE TRIGGER count_inserted_quarantine AFTER INSERT ON quarantine BEGIN
    UPDATE counter SET total = total + 1 WHERE name = 'quarantine';
    INSERT INTO counter VALUES ('quarantine_of_domain', NEW.domain, 0, 1)
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = total + 1;
END;

CREATE TRIGGER count_deleted_quarantine AFTER DELETE ON quarantine BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'quarantine';
    UPDATE counter SET total = total - 1 WHERE name = 'quarantine_of_domain' AND scope = OLD.domain;
    DELETE FROM counter WHERE name = 'quarantine_of_domain' AND scope = OLD.domain AND total = 0;
END;

CREATE TRIGGER count_updated_quarantine AFTER UPDATE OF domain ON quarantine BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'quarantine_of_domain' AND scope = OLD.domain;
    DELETE FROM counter WHERE name = 'quarantine_of_domain' AND scope = OLD.domain AND total = 0;
    INSERT INTO counter VALUES ('quarantine_of_domain', NEW.domain, 0, 1)
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = total + 1;
END;

CREATE TRIGGER count_inserted_audit AFTER INSERT ON audit BEGIN
    INSERT INTO counter VALUES ('audit_of_tenant', NEW.tenant, 0, 1)
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = total + 1;
END;

CREATE TRIGGER count_deleted_audit AFTER DELETE ON audit BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'audit_of_tenant' AND scope = OLD.tenant;
    DELETE FROM counter WHERE name = 'audit_of_tenant' AND scope = OLD.tenant AND total = 0;
END;

CREATE TRIGGER count_updated_audit AFTER UPDATE OF tenant ON audit BEGIN
    UPDATE counter SET total = total - 1 WHERE name = 'audit_of_tenant' AND scope = OLD.tenant;
    DELETE FROM counter WHERE name = 'audit_of_tenant' AND scope = OLD.tenant AND total = 0;
    INSERT INTO counter VALUES ('audit_of_tenant', NEW.tenant, 0, 1)
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = total + 1;
END;

CREATE TRIGGER count_inserted_trace_block AFTER INSERT ON trace_block BEGIN
    UPDATE counter SET total = total + NEW.events WHERE name = 'trace_events';
END;

CREATE TRIGGER count_deleted_trace_block AFTER DELETE ON trace_block BEGIN
    UPDATE counter SET total = total - OLD.events WHERE name = 'trace_events';
END;

CREATE TRIGGER count_updated_trace_block AFTER UPDATE OF events ON trace_block BEGIN
    UPDATE counter SET total = total + NEW.events - OLD.events WHERE name = 'trace_events';
END;

CREATE TRIGGER count_inserted_loose_object AFTER INSERT ON loose_object BEGIN
    UPDATE counter SET total = total + (NEW.state = 1) WHERE name = 'released_objects';
END;

CREATE TRIGGER count_deleted_loose_object AFTER DELETE ON loose_object BEGIN
    UPDATE counter SET total = total - (OLD.state = 1) WHERE name = 'released_objects';
END;

CREATE TRIGGER count_updated_loose_object AFTER UPDATE OF state ON loose_object BEGIN
    UPDATE counter SET total = total + (NEW.state = 1) - (OLD.state = 1) WHERE name = 'released_objects';
END;

-- These indexes let routine queries find the few rows that they need. Because of "+ 0", only the queries that repeat
-- it can use them. Otherwise the planner might prefer them for the rows of one mailbox or one domain.
CREATE INDEX spool_local_next ON spool (next_attempt) WHERE local AND next_attempt + 0 < 253402300799999;
CREATE INDEX spool_local_queued ON spool (queued) WHERE local AND next_attempt + 0 < 253402300799999;
CREATE INDEX spool_remote_next ON spool (next_attempt)
    WHERE NOT local AND (marks & 12) = 0 AND next_attempt + 0 < 253402300799999;

CREATE INDEX spool_held_junk ON spool (queued) WHERE (marks & 12) <> 0 AND (traits & 4) <> 0;
CREATE INDEX tenant_quarantine_keep_for ON tenant_quarantine (keep_for);
CREATE INDEX tenant_without_index ON tenant (id) WHERE search_index = 0;
CREATE INDEX tenant_retention_days ON tenant (retention_days) WHERE retention_days > 0;
CREATE INDEX domain_retention_days ON domain (retention_days) WHERE retention_days > 0;
CREATE INDEX account_retention_days ON account (retention_days) WHERE retention_days > 0 AND removed IS NULL;
CREATE INDEX tenant_directory_failing ON tenant_directory (tenant) WHERE problem IS NOT NULL;
CREATE INDEX tenant_directory_due
    ON tenant_directory ((CASE WHEN claimed_until > next_sync THEN claimed_until ELSE next_sync END))
    WHERE next_sync IS NOT NULL;
