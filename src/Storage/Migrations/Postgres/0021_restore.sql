-- Keeps what a restore needs and a removal used to discard.

-- A keyword's bit is given to a new keyword when no message has it. Removed messages that still have the bit get the
-- old name here instead, with a space after each name.
ALTER TABLE message ADD COLUMN former_keywords text;

CREATE FUNCTION keep_keyword_name() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    UPDATE message SET keywords = keywords & ~(1::bigint << OLD.id),
        former_keywords = coalesce(former_keywords, '') || OLD.name || ' '
    WHERE mailbox = -OLD.mailbox AND keywords & (1::bigint << OLD.id) <> 0;
    RETURN NULL;
END
$$;

CREATE TRIGGER keep_keyword_name AFTER UPDATE OF name ON keyword
    FOR EACH ROW WHEN (NEW.name <> OLD.name) EXECUTE FUNCTION keep_keyword_name();

-- A deleted folder. Its removed messages still have its id, which is never given again.
CREATE TABLE removed_folder (
    mailbox bigint NOT NULL,
    id integer NOT NULL,
    name text NOT NULL,
    special_use text,
    removed bigint NOT NULL,
    PRIMARY KEY (mailbox, id)
);

CREATE INDEX removed_folder_removed ON removed_folder (removed);

CREATE FUNCTION keep_folder_name() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO removed_folder (mailbox, id, name, special_use, removed)
    VALUES (OLD.mailbox, OLD.id, OLD.name, OLD.special_use, extract(epoch FROM now()) * 1000)
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

CREATE TRIGGER keep_folder_name AFTER DELETE ON folder FOR EACH ROW EXECUTE FUNCTION keep_folder_name();

-- The targets of a removed user's forwarding, one per line.
ALTER TABLE account ADD COLUMN removed_forwarding text;

-- A removed domain. Its aliases have the negative domain id, and its signing keys have "/" and the id after the name.
CREATE TABLE removed_domain (
    id bigint PRIMARY KEY,
    removed bigint NOT NULL,
    ascii_name text NOT NULL,
    storage_octets bigint,
    warning_percent integer,
    retention_days integer
);

CREATE INDEX removed_domain_removed ON removed_domain (removed);
