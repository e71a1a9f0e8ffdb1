-- Takes every lock that this script and the next five need, before the steps that take long on a large store. Queries
-- of running nodes queue up behind those steps while they hold other tables, so a later request would deadlock with
-- them and the migration would start over. Writers are stopped first, in the order in which a commit locks.
LOCK TABLE message, mailbox, keyword, traffic IN SHARE ROW EXCLUSIVE MODE;
LOCK TABLE message_cache, indexed_text, account, folder, message IN ACCESS EXCLUSIVE MODE;

-- An interrupted CREATE INDEX CONCURRENTLY (see below) leaves an index that no query can use.
DO $$
BEGIN
    IF EXISTS (SELECT FROM pg_index WHERE indexrelid = to_regclass('message_folder') AND NOT indisvalid) THEN
        DROP INDEX message_folder;
    END IF;
END
$$;

-- Finds the messages of one folder. The index is partial so that only queries that say "removed IS NULL" can use it:
-- a lookup by message number must never be planned as a scan of the folder. A large installation can build
-- the index before the upgrade, with CREATE INDEX CONCURRENTLY.
CREATE INDEX IF NOT EXISTS message_folder ON message (mailbox, folder, uid) WHERE removed IS NULL;

-- The counts that STATUS reports. Triggers maintain them, so they stay correct while nodes of the previous version
-- still write during a rolling upgrade. Flag 1 is \Seen and flag 8 is \Deleted.
ALTER TABLE folder
    ADD COLUMN messages bigint NOT NULL DEFAULT 0,
    ADD COLUMN unseen bigint NOT NULL DEFAULT 0,
    ADD COLUMN deleted bigint NOT NULL DEFAULT 0,
    ADD COLUMN recent bigint NOT NULL DEFAULT 0,
    ADD COLUMN wire_octets bigint NOT NULL DEFAULT 0;

-- No name is empty. The condition keeps lookups by id away from this index: where most mailboxes have one folder, the
-- planner rates it as good as the primary key, and then reads all folders of a mailbox that has thousands.
DROP INDEX folder_name;
CREATE UNIQUE INDEX folder_name ON folder (mailbox, name) WHERE name <> '';

UPDATE folder f
SET messages = c.messages, unseen = c.unseen, deleted = c.deleted, recent = c.recent, wire_octets = c.wire_octets
FROM (
    SELECT m.mailbox, m.folder, count(*) AS messages, count(*) FILTER (WHERE m.flags & 1 = 0) AS unseen,
        count(*) FILTER (WHERE m.flags & 8 <> 0) AS deleted, count(*) FILTER (WHERE m.uid >= o.recent_from) AS recent,
        sum(m.wire_octets) AS wire_octets
    FROM message m JOIN folder o ON o.mailbox = m.mailbox AND o.id = m.folder GROUP BY m.mailbox, m.folder) c
WHERE f.mailbox = c.mailbox AND f.id = c.folder;

-- Runs once per statement. Each folder is updated by its key, because a join would keep the plan that was made while
-- the table was small. A removed message has a negative mailbox id and is not counted.
CREATE FUNCTION count_messages() RETURNS trigger LANGUAGE plpgsql AS $$
DECLARE
    c record;
BEGIN
    IF TG_OP <> 'INSERT' THEN
        FOR c IN
            SELECT mailbox, folder, array_agg(uid) AS uids, count(*) FILTER (WHERE flags & 1 = 0) AS unseen,
                count(*) FILTER (WHERE flags & 8 <> 0) AS deleted, sum(wire_octets) AS wire_octets
            FROM old_rows WHERE mailbox > 0 GROUP BY mailbox, folder
        LOOP
            UPDATE folder f SET messages = f.messages - cardinality(c.uids), unseen = f.unseen - c.unseen,
                deleted = f.deleted - c.deleted, wire_octets = f.wire_octets - c.wire_octets,
                recent = f.recent - (SELECT count(*) FROM unnest(c.uids) AS uid WHERE uid >= f.recent_from)
            WHERE f.mailbox = c.mailbox AND f.id = c.folder;
        END LOOP;
    END IF;
    IF TG_OP <> 'DELETE' THEN
        FOR c IN
            SELECT mailbox, folder, array_agg(uid) AS uids, count(*) FILTER (WHERE flags & 1 = 0) AS unseen,
                count(*) FILTER (WHERE flags & 8 <> 0) AS deleted, sum(wire_octets) AS wire_octets
            FROM new_rows WHERE mailbox > 0 GROUP BY mailbox, folder
        LOOP
            UPDATE folder f SET messages = f.messages + cardinality(c.uids), unseen = f.unseen + c.unseen,
                deleted = f.deleted + c.deleted, wire_octets = f.wire_octets + c.wire_octets,
                recent = f.recent + (SELECT count(*) FROM unnest(c.uids) AS uid WHERE uid >= f.recent_from)
            WHERE f.mailbox = c.mailbox AND f.id = c.folder;
        END LOOP;
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER count_inserted_messages AFTER INSERT ON message REFERENCING NEW TABLE AS new_rows
    FOR EACH STATEMENT EXECUTE FUNCTION count_messages();

CREATE TRIGGER count_deleted_messages AFTER DELETE ON message REFERENCING OLD TABLE AS old_rows
    FOR EACH STATEMENT EXECUTE FUNCTION count_messages();

CREATE TRIGGER count_updated_messages AFTER UPDATE ON message REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows
    FOR EACH STATEMENT EXECUTE FUNCTION count_messages();

CREATE FUNCTION count_recent_messages() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.recent := (
        SELECT count(*) FROM message m
        WHERE m.mailbox = NEW.mailbox AND m.folder = NEW.id AND m.removed IS NULL AND m.uid >= NEW.recent_from);
    RETURN NEW;
END
$$;

CREATE TRIGGER count_recent_messages BEFORE UPDATE OF recent_from ON folder
    FOR EACH ROW WHEN (NEW.recent_from <> OLD.recent_from) EXECUTE FUNCTION count_recent_messages();

-- A large COPY takes many commits. Until the last one, readers get the target folder's counters from this row, which
-- has their values from before the COPY, and ignore the messages from its "uid_next" on. If the COPY fails, those
-- messages are deleted. "uid_end" is the folder's real uid_next after the latest commit of the COPY. If the two differ,
-- a node of the previous version has added mail to the folder since: the row is then ignored and nothing is deleted.
CREATE TABLE unfinished_copy (
    mailbox bigint PRIMARY KEY REFERENCES mailbox (id) ON DELETE CASCADE,
    folder integer NOT NULL,
    uid_end bigint NOT NULL,
    uid_next bigint NOT NULL,
    highest_modseq bigint NOT NULL,
    messages bigint NOT NULL,
    unseen bigint NOT NULL,
    deleted bigint NOT NULL,
    recent bigint NOT NULL,
    wire_octets bigint NOT NULL
);
