-- A local copy of a shared message has a body row of its own, with chunks = 0. Its head ends with the fields that name
-- the recipient. Every later byte is that of the body "source", at an offset that is lower by "added".
CREATE TABLE body_tail (
    body INTEGER PRIMARY KEY,
    source INTEGER NOT NULL,
    added INTEGER NOT NULL
);

CREATE INDEX body_tail_source ON body_tail (source);

-- Further envelope recipients that lead to the same mailbox or remote address (SpoolText.Others).
ALTER TABLE spool ADD COLUMN other_recipients TEXT;
