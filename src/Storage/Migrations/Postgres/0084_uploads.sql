-- A body that the user of this mailbox has uploaded through JMAP, for use in the target mailbox.
CREATE TABLE upload (
    body bigint PRIMARY KEY,
    mailbox bigint NOT NULL,
    target bigint NOT NULL,
    octets bigint NOT NULL,
    expires bigint NOT NULL
);

CREATE INDEX upload_mailbox ON upload (mailbox, expires);
CREATE INDEX upload_expires ON upload (expires);
