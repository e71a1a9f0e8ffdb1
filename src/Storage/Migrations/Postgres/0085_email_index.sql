-- The JMAP index (decision 89). Only JMAP requests write it, so a mailbox that never uses JMAP has no rows here.
-- "folders" holds the counts and the history of each folder (IndexedFolder).
CREATE TABLE email_index (
    mailbox bigint PRIMARY KEY,
    version bigint NOT NULL,
    seed bigint NOT NULL,
    modseq bigint NOT NULL,
    last_number bigint NOT NULL,
    is_complete bigint NOT NULL,
    gone_rows bigint NOT NULL,
    folders bytea NOT NULL
);

-- A message was visible from the MODSEQ "created" until "gone", which is 0 while it still is.
CREATE TABLE email_row (
    mailbox bigint NOT NULL,
    uid bigint NOT NULL,
    folder bigint NOT NULL,
    number bigint NOT NULL,
    created bigint NOT NULL,
    body bigint NOT NULL,
    thread bigint NOT NULL,
    received bigint NOT NULL,
    flags bigint NOT NULL,
    changed bigint NOT NULL,
    gone bigint NOT NULL,
    PRIMARY KEY (mailbox, uid, folder, number, created)
);

CREATE INDEX email_row_body ON email_row (body);
CREATE INDEX email_row_thread ON email_row (thread);
CREATE INDEX email_row_gone ON email_row (mailbox, gone) WHERE gone > 0;

-- The last condition of each of these indexes is always true. It keeps other queries from using the index.
CREATE INDEX email_row_number ON email_row (mailbox, number) WHERE gone = 0 AND body > 0;
CREATE INDEX email_row_folder ON email_row (mailbox, folder, received, body) WHERE gone = 0 AND number > 0;
CREATE INDEX email_row_received ON email_row (mailbox, received, body) WHERE gone = 0 AND created > 0;
CREATE INDEX email_row_changed ON email_row (mailbox, changed) WHERE flags >= 0;

-- "hash" stands for a Message-ID together with a base subject.
CREATE TABLE thread_link (
    hash bigint NOT NULL,
    mailbox bigint NOT NULL,
    thread bigint NOT NULL,
    PRIMARY KEY (hash, mailbox)
);

CREATE INDEX thread_link_thread ON thread_link (mailbox, thread);
