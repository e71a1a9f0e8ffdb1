-- The history id under which this database last wrote the bucket's owner marker. A restored copy has another one.
ALTER TABLE body_store ADD COLUMN marker_history text;

UPDATE body_store SET marker_history = (SELECT id FROM history ORDER BY number DESC LIMIT 1) WHERE has_marker = 1;

-- How far an unfinished "store move" or "store audit" has come. "progress" is JSON, with the results so far.
CREATE TABLE body_walk (
    command text PRIMARY KEY,
    options text NOT NULL,
    progress text NOT NULL,
    saved bigint NOT NULL
);

-- It has a row from the moment a node finds lost commits until "store accept-restore" has finished. While that command
-- runs, "accepting" is the new history id, and all mailboxes up to "advanced" have their new counters.
CREATE TABLE store_rollback (
    id bigint PRIMARY KEY CHECK (id = 1),
    finding text NOT NULL,
    accepting text,
    advanced bigint NOT NULL DEFAULT 0
);

-- Every commit of mail writes its token, so this also stops the nodes of older versions.
CREATE FUNCTION refuse_commit_after_rollback() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    PERFORM refuse('MC005', finding) FROM store_rollback WHERE id = 1;
    RETURN NULL;
END
$$;

CREATE TRIGGER commit_needs_whole_history AFTER UPDATE OF token ON commit_token
FOR EACH STATEMENT EXECUTE FUNCTION refuse_commit_after_rollback();
