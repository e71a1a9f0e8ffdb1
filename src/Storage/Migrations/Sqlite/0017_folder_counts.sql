-- Finds the messages of one folder. The index is partial so that only queries that say "removed IS NULL" can use it:
-- a lookup by message number must never be planned as a scan of the folder.
CREATE INDEX message_folder ON message (mailbox, folder, uid) WHERE removed IS NULL;

-- The counts that STATUS reports. The triggers below maintain them. Flag 1 is \Seen and flag 8 is \Deleted.
ALTER TABLE folder ADD COLUMN messages INTEGER NOT NULL DEFAULT 0;
ALTER TABLE folder ADD COLUMN unseen INTEGER NOT NULL DEFAULT 0;
ALTER TABLE folder ADD COLUMN deleted INTEGER NOT NULL DEFAULT 0;
ALTER TABLE folder ADD COLUMN recent INTEGER NOT NULL DEFAULT 0;
ALTER TABLE folder ADD COLUMN wire_octets INTEGER NOT NULL DEFAULT 0;

UPDATE folder SET (messages, unseen, deleted, recent, wire_octets) = (
    SELECT count(*), count(*) FILTER (WHERE m.flags & 1 = 0), count(*) FILTER (WHERE m.flags & 8 <> 0),
        count(*) FILTER (WHERE m.uid >= folder.recent_from), coalesce(sum(m.wire_octets), 0)
    FROM message m WHERE m.mailbox = folder.mailbox AND m.folder = folder.id AND m.removed IS NULL);

-- A removed message has a negative mailbox id, so it matches no folder.
CREATE TRIGGER count_inserted_message AFTER INSERT ON message BEGIN
    UPDATE folder SET messages = messages + 1, unseen = unseen + (NEW.flags & 1 = 0),
        deleted = deleted + (NEW.flags & 8 <> 0), recent = recent + (NEW.uid >= recent_from),
        wire_octets = wire_octets + NEW.wire_octets
    WHERE mailbox = NEW.mailbox AND id = NEW.folder;
END;

CREATE TRIGGER count_deleted_message AFTER DELETE ON message BEGIN
    UPDATE folder SET messages = messages - 1, unseen = unseen - (OLD.flags & 1 = 0),
        deleted = deleted - (OLD.flags & 8 <> 0), recent = recent - (OLD.uid >= recent_from),
        wire_octets = wire_octets - OLD.wire_octets
    WHERE mailbox = OLD.mailbox AND id = OLD.folder;
END;

CREATE TRIGGER count_updated_message AFTER UPDATE OF mailbox, folder, uid, flags, wire_octets ON message BEGIN
    UPDATE folder SET messages = messages - 1, unseen = unseen - (OLD.flags & 1 = 0),
        deleted = deleted - (OLD.flags & 8 <> 0), recent = recent - (OLD.uid >= recent_from),
        wire_octets = wire_octets - OLD.wire_octets
    WHERE mailbox = OLD.mailbox AND id = OLD.folder;
    UPDATE folder SET messages = messages + 1, unseen = unseen + (NEW.flags & 1 = 0),
        deleted = deleted + (NEW.flags & 8 <> 0), recent = recent + (NEW.uid >= recent_from),
        wire_octets = wire_octets + NEW.wire_octets
    WHERE mailbox = NEW.mailbox AND id = NEW.folder;
END;

CREATE TRIGGER count_recent_messages AFTER UPDATE OF recent_from ON folder
WHEN NEW.recent_from <> OLD.recent_from BEGIN
    UPDATE folder SET recent = (
        SELECT count(*) FROM message m
        WHERE m.mailbox = NEW.mailbox AND m.folder = NEW.id AND m.removed IS NULL AND m.uid >= NEW.recent_from)
    WHERE mailbox = NEW.mailbox AND id = NEW.id;
END;

-- A large COPY takes many commits. Until the last one, readers get the target folder's counters from this row, which
-- has their values from before the COPY, and ignore the messages from its "uid_next" on. If the COPY fails, those
-- messages are deleted. "uid_end" is the folder's real uid_next after the latest commit of the COPY.
CREATE TABLE unfinished_copy (
    mailbox INTEGER PRIMARY KEY,
    folder INTEGER NOT NULL,
    uid_end INTEGER NOT NULL,
    uid_next INTEGER NOT NULL,
    highest_modseq INTEGER NOT NULL,
    messages INTEGER NOT NULL,
    unseen INTEGER NOT NULL,
    deleted INTEGER NOT NULL,
    recent INTEGER NOT NULL,
    wire_octets INTEGER NOT NULL
);

CREATE TRIGGER delete_unfinished_copy AFTER DELETE ON mailbox BEGIN
    DELETE FROM unfinished_copy WHERE mailbox = OLD.id;
END;
