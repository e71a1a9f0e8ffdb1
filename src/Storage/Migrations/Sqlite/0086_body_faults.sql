-- A body that could not be read (decision 100). "place" names the object or pack that failed, and is empty for a fault
-- inside the database. The row counts only for that place. Times are Unix milliseconds. "failed_for" is how long the
-- fault has lasted while the bucket was otherwise healthy. "lost" is NULL until the loss is confirmed.
CREATE TABLE body_fault (
    body INTEGER PRIMARY KEY,
    place TEXT NOT NULL,
    problem TEXT NOT NULL,
    since INTEGER NOT NULL,
    checked INTEGER NOT NULL,
    due INTEGER NOT NULL DEFAULT 0,
    failed_for INTEGER NOT NULL DEFAULT 0,
    lost INTEGER
) STRICT;

CREATE INDEX body_fault_due ON body_fault (due, place);
