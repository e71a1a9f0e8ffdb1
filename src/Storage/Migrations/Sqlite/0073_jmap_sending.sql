-- What a user has set for a JMAP identity. The addresses that a user may use are computed, and need no row.
CREATE TABLE jmap_identity (
    mailbox INTEGER NOT NULL,
    name TEXT NOT NULL,
    address TEXT NOT NULL,
    settings TEXT NOT NULL,
    PRIMARY KEY (mailbox, name)
);

-- The records of recent JMAP submissions.
CREATE TABLE jmap_submission (
    mailbox INTEGER NOT NULL,
    id TEXT NOT NULL,
    sent INTEGER NOT NULL,
    properties TEXT NOT NULL,
    PRIMARY KEY (mailbox, id)
);

CREATE INDEX jmap_submission_sent ON jmap_submission (sent);

-- The state and the last changes of each JMAP type that has few objects.
CREATE TABLE jmap_journal (
    mailbox INTEGER NOT NULL,
    type TEXT NOT NULL,
    state TEXT NOT NULL,
    digests TEXT NOT NULL,
    changes TEXT NOT NULL,
    PRIMARY KEY (mailbox, type)
);

ALTER TABLE auto_reply ADD COLUMN html TEXT;
ALTER TABLE auto_reply ADD COLUMN as_given TEXT;

-- A script gets its id when JMAP first lists it.
ALTER TABLE sieve_script ADD COLUMN jmap_id TEXT;
