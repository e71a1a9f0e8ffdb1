-- The days after which messages leave the folders for \Trash and \Junk. Null means never.
CREATE TABLE tenant_expiry (
    tenant INTEGER PRIMARY KEY,
    trash_days INTEGER,
    junk_days INTEGER
) STRICT;

-- The address that gets a copy of the tenant's mail. A local one never turns into a remote one.
CREATE TABLE tenant_archive (
    tenant INTEGER PRIMARY KEY,
    address TEXT NOT NULL,
    is_remote INTEGER NOT NULL
) STRICT;

-- IMAP METADATA. The folder is empty for the user's server entries. It is a name, not an id, because an import and a
-- restore write these rows before the folders.
CREATE TABLE annotation (
    mailbox INTEGER NOT NULL,
    folder TEXT NOT NULL,
    name TEXT NOT NULL,
    value BLOB NOT NULL,
    PRIMARY KEY (mailbox, folder, name)
) STRICT;

CREATE TRIGGER rename_annotations AFTER UPDATE OF name ON folder WHEN NEW.name <> OLD.name BEGIN
    DELETE FROM annotation WHERE mailbox = NEW.mailbox AND folder = NEW.name
        AND name IN (SELECT name FROM annotation WHERE mailbox = OLD.mailbox AND folder = OLD.name);
    UPDATE annotation SET folder = NEW.name WHERE mailbox = OLD.mailbox AND folder = OLD.name;
END;

CREATE TRIGGER delete_annotations AFTER DELETE ON folder BEGIN
    DELETE FROM annotation WHERE mailbox = OLD.mailbox AND folder = OLD.name;
END;
