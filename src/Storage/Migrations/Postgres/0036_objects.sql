-- A sealed body has chunks = -1, and its head is a descriptor (src/Objects/SealedBody.cs). "object" names its frames:
-- rows of sealed_frame if the name starts with "db/", otherwise an object. It is NULL if the row holds the whole body.
ALTER TABLE body ADD COLUMN object text COLLATE "C";

-- If "sealed" is set, the commit stores it instead of the head, and the chunks are in the named frames.
ALTER TABLE staged ADD COLUMN sealed bytea, ADD COLUMN object text COLLATE "C";

ALTER TABLE staged ALTER COLUMN sealed SET STORAGE EXTERNAL;

CREATE TABLE sealed_frame (
    name text COLLATE "C" NOT NULL,
    sequence integer NOT NULL,
    octets bytea NOT NULL,
    PRIMARY KEY (name, sequence)
) PARTITION BY HASH (name);

ALTER TABLE sealed_frame ALTER COLUMN octets SET STORAGE EXTERNAL;

DO $$
BEGIN
    FOR part IN 0..7 LOOP
        EXECUTE format(
            'CREATE TABLE sealed_frame_%s PARTITION OF sealed_frame FOR VALUES WITH (MODULUS 8, REMAINDER %s)',
            part, part);
    END LOOP;
END
$$;

-- The names that no body refers to. State 0: being written. 1: an object that is kept for backups. 2: frames in the
-- database, which can be deleted at once.
CREATE TABLE loose_object (
    name text COLLATE "C" PRIMARY KEY,
    state bigint NOT NULL,
    since bigint NOT NULL
);

CREATE INDEX loose_object_state ON loose_object (state, since);

-- Bodies that could not be stored in their configured form. A node moves each of them when it is due.
CREATE TABLE unmoved_body (
    body bigint PRIMARY KEY,
    since bigint NOT NULL,
    due bigint NOT NULL
);

CREATE INDEX unmoved_body_due ON unmoved_body (due);

-- "generation" is raised before each write of the owner marker in the bucket, so an older copy of the database is
-- behind the marker. "has_marker" is 1 once a marker was written.
CREATE TABLE body_store (
    id bigint PRIMARY KEY CHECK (id = 1),
    has_sealed bigint NOT NULL,
    has_marker bigint NOT NULL,
    generation bigint NOT NULL
);

INSERT INTO body_store (id, has_sealed, has_marker, generation) VALUES (1, 0, 0, 0);
