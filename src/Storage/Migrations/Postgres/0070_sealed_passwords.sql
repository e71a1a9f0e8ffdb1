-- "password_state" is a SealState. The next four columns hold the progress of a change, and "password_key" is the id of
-- the data key, by which a restore tells whether it can open the passwords.
ALTER TABLE data_key ADD COLUMN password_state bigint NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_step bigint NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_position bigint NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_done bigint NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_total bigint NOT NULL DEFAULT 0;
ALTER TABLE data_key ADD COLUMN password_key text;

-- A stamp is derived from the password. While it is sealed, "stamp" is 0.
ALTER TABLE web_session ADD COLUMN sealed_stamp bytea;

-- A node before wire version 5 would refuse every sealed password. One that was paused meanwhile must not join again.
CREATE FUNCTION refuse_node_without_sealing() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF (SELECT password_state FROM data_key FOR KEY SHARE) <> 0 THEN
        RAISE EXCEPTION 'The passwords are sealed. This node needs MailCluster 0.8 or newer.';
    END IF;
    RETURN NEW;
END
$$;

CREATE TRIGGER node_needs_sealing BEFORE INSERT OR UPDATE OF incarnation ON node
FOR EACH ROW WHEN (NEW.wire_version < 5) EXECUTE FUNCTION refuse_node_without_sealing();
