-- 1 if the mailbox was a person's before it became a shared one. Members do not see that person's private events.
ALTER TABLE account ADD COLUMN was_personal bigint NOT NULL DEFAULT 0;

-- Version 0.8.0 records a conversion only in the audit log.
CREATE FUNCTION note_conversion() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE account SET was_personal = 1 WHERE id = NEW.account AND was_personal = 0;
    RETURN NULL;
END $$;

CREATE TRIGGER note_conversion AFTER INSERT ON audit FOR EACH ROW
WHEN (NEW.action IN ('shared-mailbox.convert', 'directory.close-login')) EXECUTE FUNCTION note_conversion();
