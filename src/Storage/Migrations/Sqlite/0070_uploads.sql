-- A body that the user of this mailbox has uploaded through JMAP, for use in the target mailbox.
CREATE TABLE upload (
    body INTEGER PRIMARY KEY,
    mailbox INTEGER NOT NULL,
    target INTEGER NOT NULL,
    octets INTEGER NOT NULL,
    expires INTEGER NOT NULL
) STRICT;

CREATE INDEX upload_mailbox ON upload (mailbox, expires);
CREATE INDEX upload_expires ON upload (expires);
