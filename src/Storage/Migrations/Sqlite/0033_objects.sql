-- A sealed body has chunks = -1, and its head is a descriptor (src/Objects/SealedBody.cs). "object" names its frames:
-- rows of sealed_frame if the name starts with "db/", otherwise an object. It is NULL if the row holds the whole body.
ALTER TABLE body ADD COLUMN object TEXT;

-- If "sealed" is set, the commit stores it instead of the head, and the chunks are in the named frames.
ALTER TABLE staged ADD COLUMN sealed BLOB;

ALTER TABLE staged ADD COLUMN object TEXT;

CREATE TABLE sealed_frame (
    name TEXT NOT NULL,
    sequence INTEGER NOT NULL,
    octets BLOB NOT NULL,
    PRIMARY KEY (name, sequence)
);

-- The names that no body refers to. State 0: being written. 1: an object that is kept for backups. 2: frames in the
-- database, which can be deleted at once.
CREATE TABLE loose_object (
    name TEXT PRIMARY KEY,
    state INTEGER NOT NULL,
    since INTEGER NOT NULL
) WITHOUT ROWID;

CREATE INDEX loose_object_state ON loose_object (state, since);

-- Bodies that could not be stored in their configured form. A node moves each of them when it is due.
CREATE TABLE unmoved_body (
    body INTEGER PRIMARY KEY,
    since INTEGER NOT NULL,
    due INTEGER NOT NULL
);

CREATE INDEX unmoved_body_due ON unmoved_body (due);

-- "generation" is raised before each write of the owner marker in the bucket, so an older copy of the database is
-- behind the marker. "has_marker" is 1 once a marker was written.
CREATE TABLE body_store (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    has_sealed INTEGER NOT NULL,
    has_marker INTEGER NOT NULL,
    generation INTEGER NOT NULL
);

INSERT INTO body_store (id, has_sealed, has_marker, generation) VALUES (1, 0, 0, 0);
