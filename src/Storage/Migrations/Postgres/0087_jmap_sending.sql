-- What a user has set for a JMAP identity. The addresses that a user may use are computed, and need no row.
CREATE TABLE jmap_identity (
    mailbox bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    address text NOT NULL,
    settings text NOT NULL,
    PRIMARY KEY (mailbox, name)
);

-- The records of recent JMAP submissions.
CREATE TABLE jmap_submission (
    mailbox bigint NOT NULL,
    id text COLLATE "C" NOT NULL,
    sent bigint NOT NULL,
    properties text NOT NULL,
    PRIMARY KEY (mailbox, id)
);

CREATE INDEX jmap_submission_sent ON jmap_submission (sent);

-- The state and the last changes of each JMAP type that has few objects.
CREATE TABLE jmap_journal (
    mailbox bigint NOT NULL,
    type text COLLATE "C" NOT NULL,
    state text NOT NULL,
    digests text NOT NULL,
    changes text NOT NULL,
    PRIMARY KEY (mailbox, type)
);

ALTER TABLE auto_reply ADD COLUMN html text;
ALTER TABLE auto_reply ADD COLUMN as_given text;

-- A script gets its id when JMAP first lists it.
ALTER TABLE sieve_script ADD COLUMN jmap_id text;
