-- Calendars, address books and the scheduling inbox. A mailbox has no rows until its first write. The row with id 0 is
-- the home, whose version is the mailbox's change counter. "properties" is a JSON object, or empty.
CREATE TABLE collection (
    mailbox bigint NOT NULL,
    id bigint NOT NULL,
    kind bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    -- Removals up to this version may have been forgotten.
    floor bigint NOT NULL,
    items bigint NOT NULL,
    octets bigint NOT NULL,
    tombstones bigint NOT NULL,
    properties text COLLATE "C" NOT NULL,
    PRIMARY KEY (mailbox, id)
);

CREATE INDEX collection_by_name ON collection (mailbox, kind, name);

-- "starts" and "ends" enclose all instances, in Unix milliseconds. "schedule_tag" is 0 if the item has none.
CREATE TABLE collection_item (
    mailbox bigint NOT NULL,
    collection bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    uid text COLLATE "C" NOT NULL,
    component text COLLATE "C" NOT NULL,
    is_long bigint NOT NULL,
    starts bigint NOT NULL,
    ends bigint NOT NULL,
    schedule_tag bigint NOT NULL,
    modified bigint NOT NULL,
    octets bigint NOT NULL,
    properties text COLLATE "C" NOT NULL,
    data bytea NOT NULL,
    PRIMARY KEY (mailbox, collection, name)
);

-- Each index has a condition that only its own query repeats. PostgreSQL keeps plans that it made while the table was
-- small, and would otherwise read a whole collection through any of them to find one name.
CREATE INDEX collection_item_by_version ON collection_item (mailbox, collection, version) WHERE version > 0;
CREATE INDEX collection_item_by_time ON collection_item (mailbox, collection, starts, ends) WHERE is_long = 0;
CREATE INDEX collection_item_by_span ON collection_item (mailbox, collection, ends, starts) WHERE is_long = 1;
CREATE INDEX collection_item_by_uid ON collection_item (mailbox, uid) WHERE uid <> '';

-- The names of deleted items, for clients that ask for the changes since a sync token.
CREATE TABLE collection_tombstone (
    mailbox bigint NOT NULL,
    collection bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    PRIMARY KEY (mailbox, collection, name)
);

CREATE INDEX collection_tombstone_by_version ON collection_tombstone (mailbox, collection, version) WHERE version > 0;

-- A calendar's secret URLs: one for all details and one for busy times. Requests are looked up by the secret's SHA-256.
CREATE TABLE published_calendar (
    mailbox bigint NOT NULL,
    collection bigint NOT NULL,
    is_busy_only bigint NOT NULL,
    digest bytea NOT NULL UNIQUE,
    secret bytea NOT NULL,
    created bigint NOT NULL,
    PRIMARY KEY (mailbox, collection, is_busy_only)
);

-- The size of all items. It counts against the quota, and in the usage of the domain and the tenant.
ALTER TABLE mailbox ADD COLUMN collection_octets bigint NOT NULL DEFAULT 0;

CREATE FUNCTION usage_of_collections() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM add_mail_usage(ARRAY[NEW.id], ARRAY[0::bigint], ARRAY[NEW.collection_octets - OLD.collection_octets]);
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_collections AFTER UPDATE OF collection_octets ON mailbox
    FOR EACH ROW WHEN (NEW.collection_octets <> OLD.collection_octets) EXECUTE FUNCTION usage_of_collections();

-- Follows users who are removed, restored, or moved to another domain or tenant. Triggers fire in the order of their
-- names, so usage_of_updated_accounts has already locked their mailboxes.
CREATE FUNCTION usage_of_moved_collections() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    INSERT INTO usage_total AS u (month, scope, writer, octets)
    SELECT 0, s.scope, pg_backend_pid(), sum(a.sign * m.collection_octets)
    FROM (SELECT id, tenant, domain, sum(sign) AS sign
        FROM (SELECT id, tenant, domain, 1 AS sign FROM new_rows WHERE removed IS NULL
            UNION ALL SELECT id, tenant, domain, -1 FROM old_rows WHERE removed IS NULL) r
        GROUP BY id, tenant, domain HAVING sum(sign) <> 0) a,
        LATERAL (SELECT collection_octets FROM mailbox WHERE id = a.id AND collection_octets > 0 LIMIT 1) m,
        LATERAL (VALUES (a.domain), (-a.tenant)) AS s (scope)
    GROUP BY s.scope
    ON CONFLICT (month, scope, writer) DO UPDATE SET octets = u.octets + EXCLUDED.octets;
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_updated_accounts_collections AFTER UPDATE ON account
    REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_moved_collections();
