-- When the domain came to its present tenant under its present name. The tenant sees no older events of the message
-- trace, because they belong to an earlier owner of the name. It is 0 for domains that an earlier version added.
ALTER TABLE domain ADD COLUMN owned_since INTEGER NOT NULL DEFAULT 0;

-- An account that moves to another domain or tenant takes its usage along.
CREATE TRIGGER usage_of_moved_account AFTER UPDATE OF tenant, domain ON account
WHEN OLD.removed IS NULL AND NEW.removed IS NULL AND (OLD.tenant <> NEW.tenant OR OLD.domain <> NEW.domain)
BEGIN
    UPDATE usage_total SET users = users - (OLD.folded <> 'postmaster'),
        messages = messages - (SELECT coalesce(sum(f.messages), 0) FROM folder f WHERE f.mailbox = OLD.id),
        octets = octets - (SELECT coalesce(sum(f.octets), 0) FROM folder f WHERE f.mailbox = OLD.id)
    WHERE month = 0 AND scope IN (OLD.domain, -OLD.tenant);
    UPDATE usage_total SET users = users + (NEW.folded <> 'postmaster'),
        messages = messages + (SELECT coalesce(sum(f.messages), 0) FROM folder f WHERE f.mailbox = NEW.id),
        octets = octets + (SELECT coalesce(sum(f.octets), 0) FROM folder f WHERE f.mailbox = NEW.id)
    WHERE month = 0 AND scope IN (NEW.domain, -NEW.tenant);
END;

-- The latest restores from backups, with their progress. "report" is JSON.
CREATE TABLE restore_job (
    id INTEGER PRIMARY KEY,
    updated INTEGER NOT NULL,
    is_running INTEGER NOT NULL,
    report TEXT NOT NULL
);

-- For an account that a restore has added, its id in the backup. A repeated restore recognizes it by that.
ALTER TABLE account ADD COLUMN restored_from INTEGER;
