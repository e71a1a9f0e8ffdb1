-- Keeps what a restore needs and a removal used to discard.

-- The targets of a removed user's forwarding, one per line.
ALTER TABLE account ADD COLUMN removed_forwarding TEXT;

-- A removed domain. Its aliases have the negative domain id, and its signing keys have "/" and the id after the name.
CREATE TABLE removed_domain (
    id INTEGER PRIMARY KEY,
    removed INTEGER NOT NULL,
    ascii_name TEXT NOT NULL,
    storage_octets INTEGER,
    warning_percent INTEGER,
    retention_days INTEGER
);

CREATE INDEX removed_domain_removed ON removed_domain (removed);

-- A deleted folder. Its removed messages still have its id, which is never given again.
CREATE TABLE removed_folder (
    mailbox INTEGER NOT NULL,
    id INTEGER NOT NULL,
    name TEXT NOT NULL,
    special_use TEXT,
    removed INTEGER NOT NULL,
    PRIMARY KEY (mailbox, id)
) WITHOUT ROWID;

CREATE INDEX removed_folder_removed ON removed_folder (removed);

CREATE TRIGGER keep_folder_name AFTER DELETE ON folder BEGIN
    INSERT OR REPLACE INTO removed_folder (mailbox, id, name, special_use, removed)
    VALUES (OLD.mailbox, OLD.id, OLD.name, OLD.special_use, unixepoch() * 1000);
END;

-- A keyword's bit is given to a new keyword when no message has it. Removed messages that still have the bit get the
-- old name here instead, with a space after each name.
ALTER TABLE message ADD COLUMN former_keywords TEXT;

CREATE TRIGGER keep_keyword_name AFTER UPDATE OF name ON keyword WHEN NEW.name <> OLD.name BEGIN
    UPDATE message SET keywords = keywords & ~(1 << OLD.id),
        former_keywords = coalesce(former_keywords, '') || OLD.name || ' '
    WHERE mailbox = -OLD.mailbox AND keywords & (1 << OLD.id) <> 0;
END;
