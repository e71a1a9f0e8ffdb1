-- The days after which messages leave the folders for \Trash and \Junk. Null means never.
CREATE TABLE tenant_expiry (
    tenant bigint PRIMARY KEY,
    trash_days integer,
    junk_days integer
);

-- The address that gets a copy of the tenant's mail. A local one never turns into a remote one.
CREATE TABLE tenant_archive (
    tenant bigint PRIMARY KEY,
    address text NOT NULL,
    is_remote integer NOT NULL
);

-- IMAP METADATA. The folder is empty for the user's server entries. It is a name, not an id, because an import and a
-- restore write these rows before the folders.
CREATE TABLE annotation (
    mailbox bigint NOT NULL,
    folder text COLLATE "C" NOT NULL,
    name text NOT NULL,
    value bytea NOT NULL,
    PRIMARY KEY (mailbox, folder, name)
);

CREATE FUNCTION rename_annotations() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM annotation WHERE mailbox = NEW.mailbox AND folder = NEW.name
        AND name IN (SELECT name FROM annotation WHERE mailbox = OLD.mailbox AND folder = OLD.name);
    UPDATE annotation SET folder = NEW.name WHERE mailbox = OLD.mailbox AND folder = OLD.name;
    RETURN NULL;
END $$;

CREATE TRIGGER rename_annotations AFTER UPDATE OF name ON folder
    FOR EACH ROW WHEN (NEW.name <> OLD.name) EXECUTE FUNCTION rename_annotations();

CREATE FUNCTION delete_annotations() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM annotation WHERE mailbox = OLD.mailbox AND folder = OLD.name;
    RETURN NULL;
END $$;

CREATE TRIGGER delete_annotations AFTER DELETE ON folder FOR EACH ROW EXECUTE FUNCTION delete_annotations();
