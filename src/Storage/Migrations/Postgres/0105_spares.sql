-- The bytes of a new object that holds old mail, until a copy of the bucket has it too (decision 103). "since" is the
-- time of its last PUT, and "due" that of its next check.
CREATE TABLE spare_object (
    name text COLLATE "C" PRIMARY KEY,
    octets bigint NOT NULL,
    since bigint NOT NULL,
    due bigint NOT NULL
);

CREATE INDEX spare_object_due ON spare_object (due);

CREATE TABLE spare_piece (
    name text COLLATE "C" NOT NULL,
    sequence bigint NOT NULL,
    octets bytea NOT NULL,
    PRIMARY KEY (name, sequence)
);

ALTER TABLE spare_piece ALTER COLUMN octets SET STORAGE EXTERNAL;
