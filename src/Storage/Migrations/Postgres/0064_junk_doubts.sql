-- "stage" is 0 until KeptMailStore has confirmed the lesson, 1 until the classifier has read it, and then 2.
-- Version 0.7.0 guessed some of its lessons, so all that it writes start at 0. The other columns are a MessageProfile.
ALTER TABLE junk_lesson ADD COLUMN stage bigint NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN sender bigint NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN proved_domain bigint NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN language bigint NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN is_html bigint NOT NULL DEFAULT 0;

-- A JunkContext. "weights" keeps the format that version 0.7.0 reads.
ALTER TABLE junk_model ADD COLUMN context bytea NOT NULL DEFAULT '';

-- A user's last verdict on the hash of a proved From address. "body" is the message that it was about.
CREATE TABLE sender_verdict (
    mailbox bigint NOT NULL,
    sender bigint NOT NULL,
    is_junk bigint NOT NULL,
    body bigint NOT NULL,
    at bigint NOT NULL,
    PRIMARY KEY (mailbox, sender)
);

-- The last day on which a mailbox was opened with "imap" or "pop3".
CREATE TABLE mailbox_protocol (
    mailbox bigint NOT NULL,
    protocol text NOT NULL,
    at bigint NOT NULL,
    PRIMARY KEY (mailbox, protocol)
);

-- The copies that the classifier has filed as junk, and those that users have rescued. Weeks count from 1970.
CREATE TABLE junk_filing (
    tenant bigint NOT NULL,
    week bigint NOT NULL,
    filed bigint NOT NULL,
    rescued bigint NOT NULL,
    PRIMARY KEY (tenant, week)
);

CREATE INDEX junk_filing_by_week ON junk_filing (week);
