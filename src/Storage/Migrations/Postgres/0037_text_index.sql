-- Segments replace the GIN index (decision 58). The old entries are dropped, and searches fill the new index.
DROP TABLE indexed_text;
DROP FUNCTION text_tokens, text_candidates, discard_row;

-- The terms of the bodies that are not in a segment yet. An insert changes only two pages, because the table has one
-- index, no foreign key and no TOAST storage.
CREATE TABLE indexed_text (
    mailbox bigint NOT NULL,
    body bigint NOT NULL,
    terms bytea NOT NULL,
    PRIMARY KEY (mailbox, body)
);

ALTER TABLE indexed_text ALTER COLUMN terms SET STORAGE PLAIN;

-- "slots" lists the bodies of the segment. "rebuild" is the time at which the terms of deleted messages are removed.
CREATE TABLE text_segment (
    mailbox bigint NOT NULL,
    id bigint GENERATED ALWAYS AS IDENTITY,
    first_body bigint NOT NULL,
    last_body bigint NOT NULL,
    slots bytea NOT NULL,
    rebuild bigint,
    PRIMARY KEY (mailbox, id)
);

CREATE INDEX text_segment_rebuild ON text_segment (rebuild) WHERE rebuild IS NOT NULL;

-- A compressed FTS5 database for one range of terms. Its id is 128 times the segment's id, plus the range's number.
CREATE TABLE text_part (
    mailbox bigint NOT NULL,
    id bigint NOT NULL,
    image bytea NOT NULL,
    PRIMARY KEY (mailbox, id)
);

ALTER TABLE text_part ALTER COLUMN image SET STORAGE EXTERNAL;

-- Deleted messages that the sweeper has yet to remove from the index. Without a key, no insert waits for another.
CREATE TABLE text_removal (
    owner bigint NOT NULL,
    body bigint NOT NULL
);

CREATE FUNCTION queue_text_removals() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO text_removal SELECT abs(mailbox), body FROM old_rows;
    RETURN NULL;
END
$$;

CREATE TRIGGER queue_text_removals AFTER DELETE ON message REFERENCING OLD TABLE AS old_rows
    FOR EACH STATEMENT EXECUTE FUNCTION queue_text_removals();
