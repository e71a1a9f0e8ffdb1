-- The history id under which this database last wrote the bucket's owner marker. A restored copy has another one.
ALTER TABLE body_store ADD COLUMN marker_history TEXT;

UPDATE body_store SET marker_history = (SELECT id FROM history ORDER BY number DESC LIMIT 1) WHERE has_marker = 1;

-- How far an unfinished "store move" or "store audit" has come. "progress" is JSON, with the results so far.
CREATE TABLE body_walk (
    command TEXT PRIMARY KEY,
    options TEXT NOT NULL,
    progress TEXT NOT NULL,
    saved INTEGER NOT NULL
);
