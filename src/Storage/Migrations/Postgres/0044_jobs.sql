-- The background jobs that run once per cluster. A job belongs to one incarnation of a node for as long as that node
-- has its lease. "resume_at" is the job's own text for the place of its next batch.
CREATE TABLE job (
    name text COLLATE "C" PRIMARY KEY,
    node bigint NOT NULL DEFAULT 0,
    incarnation bigint NOT NULL DEFAULT 0,
    resume_at text NOT NULL DEFAULT '',
    last_success bigint NOT NULL DEFAULT 0
) WITH (fillfactor = 50);

-- Sizes of large tables. "scope" is the id of a domain or tenant, or 0. As in usage_total, a counter is the sum of its
-- rows, each connection writes rows of its own, and a job merges them into writer 0. So commits share no row.
CREATE TABLE counter (
    name text COLLATE "C" NOT NULL,
    scope bigint NOT NULL,
    writer bigint NOT NULL,
    total bigint NOT NULL,
    PRIMARY KEY (name, scope, writer)
) WITH (fillfactor = 50);

CREATE INDEX counter_unmerged ON counter (writer) WHERE writer <> 0;

-- The argument of these functions is 1 for new rows and -1 for old rows.
CREATE FUNCTION count_rows() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT TG_TABLE_NAME, 0, pg_backend_pid(), TG_ARGV[0]::bigint * count(*) FROM changed HAVING count(*) > 0
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE FUNCTION count_quarantine() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT 'quarantine_of_domain', domain, pg_backend_pid(), TG_ARGV[0]::bigint * count(*) FROM changed GROUP BY domain
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE FUNCTION count_audit() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT 'audit_of_tenant', tenant, pg_backend_pid(), TG_ARGV[0]::bigint * count(*) FROM changed GROUP BY tenant
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE FUNCTION count_trace_events() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT 'trace_events', 0, pg_backend_pid(), TG_ARGV[0]::bigint * sum(events) FROM changed HAVING count(*) > 0
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE FUNCTION count_released_objects() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO counter AS c (name, scope, writer, total)
    SELECT 'released_objects', 0, pg_backend_pid(), TG_ARGV[0]::bigint * count(*) FROM changed WHERE state = 1
    HAVING count(*) > 0
    ON CONFLICT (name, scope, writer) DO UPDATE SET total = c.total + EXCLUDED.total;
    RETURN NULL;
END
$$;

CREATE TRIGGER count_inserted_rows AFTER INSERT ON spool REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('1');
CREATE TRIGGER count_deleted_rows AFTER DELETE ON spool REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('-1');

CREATE TRIGGER count_inserted_rows AFTER INSERT ON greylist REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('1');
CREATE TRIGGER count_deleted_rows AFTER DELETE ON greylist REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('-1');

CREATE TRIGGER count_inserted_rows AFTER INSERT ON quarantine REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('1');
CREATE TRIGGER count_deleted_rows AFTER DELETE ON quarantine REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_rows('-1');

CREATE TRIGGER count_inserted_quarantine AFTER INSERT ON quarantine REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_quarantine('1');
CREATE TRIGGER count_deleted_quarantine AFTER DELETE ON quarantine REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_quarantine('-1');
CREATE TRIGGER count_old_quarantine AFTER UPDATE ON quarantine REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_quarantine('-1');
CREATE TRIGGER count_new_quarantine AFTER UPDATE ON quarantine REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_quarantine('1');

CREATE TRIGGER count_inserted_audit AFTER INSERT ON audit REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_audit('1');
CREATE TRIGGER count_deleted_audit AFTER DELETE ON audit REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_audit('-1');
CREATE TRIGGER count_old_audit AFTER UPDATE ON audit REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_audit('-1');
CREATE TRIGGER count_new_audit AFTER UPDATE ON audit REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_audit('1');

CREATE TRIGGER count_inserted_trace_events AFTER INSERT ON trace_block REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_trace_events('1');
CREATE TRIGGER count_deleted_trace_events AFTER DELETE ON trace_block REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_trace_events('-1');
CREATE TRIGGER count_old_trace_events AFTER UPDATE ON trace_block REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_trace_events('-1');
CREATE TRIGGER count_new_trace_events AFTER UPDATE ON trace_block REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_trace_events('1');

CREATE TRIGGER count_inserted_released_objects AFTER INSERT ON loose_object REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_released_objects('1');
CREATE TRIGGER count_deleted_released_objects AFTER DELETE ON loose_object REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_released_objects('-1');
CREATE TRIGGER count_old_released_objects AFTER UPDATE ON loose_object REFERENCING OLD TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_released_objects('-1');
CREATE TRIGGER count_new_released_objects AFTER UPDATE ON loose_object REFERENCING NEW TABLE AS changed
    FOR EACH STATEMENT EXECUTE FUNCTION count_released_objects('1');

-- Creating the triggers has locked their tables, so nothing changes between these sums and the commit.
INSERT INTO counter (name, scope, writer, total)
SELECT 'spool', 0, 0, count(*) FROM spool
UNION ALL SELECT 'greylist', 0, 0, count(*) FROM greylist
UNION ALL SELECT 'quarantine', 0, 0, count(*) FROM quarantine
UNION ALL SELECT 'quarantine_of_domain', domain, 0, count(*) FROM quarantine GROUP BY domain
UNION ALL SELECT 'audit_of_tenant', tenant, 0, count(*) FROM audit GROUP BY tenant
UNION ALL SELECT 'trace_events', 0, 0, coalesce(sum(events), 0) FROM trace_block
UNION ALL SELECT 'released_objects', 0, 0, count(*) FROM loose_object WHERE state = 1;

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

-- Each start checks the names that are not ASCII.
CREATE INDEX domain_not_ascii ON domain (id) WHERE octet_length(folded) > length(folded);
