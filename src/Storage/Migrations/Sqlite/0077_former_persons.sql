-- 1 if the mailbox was a person's before it became a shared one. Members do not see that person's private events.
ALTER TABLE account ADD COLUMN was_personal INTEGER NOT NULL DEFAULT 0;

-- Version 0.8.0 records a conversion only in the audit log.
CREATE TRIGGER note_conversion AFTER INSERT ON audit
WHEN NEW.action IN ('shared-mailbox.convert', 'directory.close-login')
BEGIN
    UPDATE account SET was_personal = 1 WHERE id = NEW.account AND was_personal = 0;
END;
