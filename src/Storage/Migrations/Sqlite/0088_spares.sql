-- The bytes of a new object that holds old mail, until a copy of the bucket has it too (decision 103). "since" is the
-- time of its last PUT, and "due" that of its next check.
CREATE TABLE spare_object (
    name TEXT PRIMARY KEY,
    octets INTEGER NOT NULL,
    since INTEGER NOT NULL,
    due INTEGER NOT NULL
) WITHOUT ROWID;

CREATE INDEX spare_object_due ON spare_object (due);

CREATE TABLE spare_piece (
    name TEXT NOT NULL,
    sequence INTEGER NOT NULL,
    octets BLOB NOT NULL,
    PRIMARY KEY (name, sequence)
);
