-- Calendars, address books and the scheduling inbox. A mailbox has no rows until its first write. The row with id 0 is
-- the home, whose version is the mailbox's change counter. "properties" is a JSON object, or empty.
CREATE TABLE collection (
    mailbox INTEGER NOT NULL,
    id INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    name TEXT NOT NULL,
    version INTEGER NOT NULL,
    -- Removals up to this version may have been forgotten.
    floor INTEGER NOT NULL,
    items INTEGER NOT NULL,
    octets INTEGER NOT NULL,
    tombstones INTEGER NOT NULL,
    properties TEXT NOT NULL,
    PRIMARY KEY (mailbox, id)
) WITHOUT ROWID;

CREATE INDEX collection_by_name ON collection (mailbox, kind, name);

-- "starts" and "ends" enclose all instances, in Unix milliseconds. "schedule_tag" is 0 if the item has none.
CREATE TABLE collection_item (
    mailbox INTEGER NOT NULL,
    collection INTEGER NOT NULL,
    name TEXT NOT NULL,
    version INTEGER NOT NULL,
    uid TEXT NOT NULL,
    component TEXT NOT NULL,
    is_long INTEGER NOT NULL,
    starts INTEGER NOT NULL,
    ends INTEGER NOT NULL,
    schedule_tag INTEGER NOT NULL,
    modified INTEGER NOT NULL,
    octets INTEGER NOT NULL,
    properties TEXT NOT NULL,
    data BLOB NOT NULL,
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
    mailbox INTEGER NOT NULL,
    collection INTEGER NOT NULL,
    name TEXT NOT NULL,
    version INTEGER NOT NULL,
    PRIMARY KEY (mailbox, collection, name)
) WITHOUT ROWID;

CREATE INDEX collection_tombstone_by_version ON collection_tombstone (mailbox, collection, version) WHERE version > 0;

-- A calendar's secret URLs: one for all details and one for busy times. Requests are looked up by the secret's SHA-256.
CREATE TABLE published_calendar (
    mailbox INTEGER NOT NULL,
    collection INTEGER NOT NULL,
    is_busy_only INTEGER NOT NULL,
    digest BLOB NOT NULL UNIQUE,
    secret BLOB NOT NULL,
    created INTEGER NOT NULL,
    PRIMARY KEY (mailbox, collection, is_busy_only)
);

-- The size of all items. It counts against the quota, and in the usage of the domain and the tenant.
ALTER TABLE mailbox ADD COLUMN collection_octets INTEGER NOT NULL DEFAULT 0;

CREATE TRIGGER usage_of_collections AFTER UPDATE OF collection_octets ON mailbox BEGIN
    UPDATE usage_total SET octets = octets + NEW.collection_octets - OLD.collection_octets
    WHERE month = 0 AND scope = (SELECT domain FROM account WHERE id = NEW.id AND removed IS NULL);
    UPDATE usage_total SET octets = octets + NEW.collection_octets - OLD.collection_octets
    WHERE month = 0 AND scope = (SELECT -tenant FROM account WHERE id = NEW.id AND removed IS NULL);
END;

-- Follows a user who is removed, restored, or moved to another domain or tenant.
CREATE TRIGGER usage_of_moved_collections AFTER UPDATE OF removed, tenant, domain ON account
WHEN (SELECT collection_octets FROM mailbox WHERE id = NEW.id) > 0 BEGIN
    UPDATE usage_total SET octets = octets - (SELECT collection_octets FROM mailbox WHERE id = OLD.id)
    WHERE OLD.removed IS NULL AND month = 0 AND scope IN (OLD.domain, -OLD.tenant);
    UPDATE usage_total SET octets = octets + (SELECT collection_octets FROM mailbox WHERE id = NEW.id)
    WHERE NEW.removed IS NULL AND month = 0 AND scope IN (NEW.domain, -NEW.tenant);
END;
