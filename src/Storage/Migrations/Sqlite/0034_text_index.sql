-- Only PostgreSQL stores segments (decision 58). These tables stay empty, and let both engines share the statements
-- that erase a mailbox or purge its index.
CREATE TABLE text_segment (mailbox INTEGER NOT NULL, id INTEGER NOT NULL, PRIMARY KEY (mailbox, id))
    STRICT, WITHOUT ROWID;

CREATE TABLE text_part (mailbox INTEGER NOT NULL, id INTEGER NOT NULL, PRIMARY KEY (mailbox, id))
    STRICT, WITHOUT ROWID;
