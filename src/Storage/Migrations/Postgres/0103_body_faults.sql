-- A body that could not be read (decision 100). "place" names the object or pack that failed, and is empty for a fault
-- inside the database. The row counts only for that place. Times are Unix milliseconds. "failed_for" is how long the
-- fault has lasted while the bucket was otherwise healthy. "lost" is NULL until the loss is confirmed.
CREATE TABLE body_fault (
    body bigint PRIMARY KEY,
    place text COLLATE "C" NOT NULL,
    problem text NOT NULL,
    since bigint NOT NULL,
    checked bigint NOT NULL,
    due bigint NOT NULL DEFAULT 0,
    failed_for bigint NOT NULL DEFAULT 0,
    lost bigint
);

CREATE INDEX body_fault_due ON body_fault (due, place);
