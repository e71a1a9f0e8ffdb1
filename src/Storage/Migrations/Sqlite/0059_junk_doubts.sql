-- "stage" is 0 until KeptMailStore has confirmed the lesson, 1 until the classifier has read it, and then 2.
-- Version 0.7.0 guessed some of its lessons, so all that it writes start at 0. The other columns are a MessageProfile.
ALTER TABLE junk_lesson ADD COLUMN stage INTEGER NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN sender INTEGER NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN proved_domain INTEGER NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN language INTEGER NOT NULL DEFAULT 0;
ALTER TABLE junk_lesson ADD COLUMN is_html INTEGER NOT NULL DEFAULT 0;

-- A JunkContext. "weights" keeps the format that version 0.7.0 reads.
ALTER TABLE junk_model ADD COLUMN context BLOB NOT NULL DEFAULT x'';

-- A user's last verdict on the hash of a proved From address. "body" is the message that it was about.
CREATE TABLE sender_verdict (
    mailbox INTEGER NOT NULL,
    sender INTEGER NOT NULL,
    is_junk INTEGER NOT NULL,
    body INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (mailbox, sender)
) WITHOUT ROWID;

-- The last day on which a mailbox was opened with "imap" or "pop3".
CREATE TABLE mailbox_protocol (
    mailbox INTEGER NOT NULL,
    protocol TEXT NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (mailbox, protocol)
) WITHOUT ROWID;

-- The copies that the classifier has filed as junk, and those that users have rescued. Weeks count from 1970.
CREATE TABLE junk_filing (
    tenant INTEGER NOT NULL,
    week INTEGER NOT NULL,
    filed INTEGER NOT NULL,
    rescued INTEGER NOT NULL,
    PRIMARY KEY (tenant, week)
) WITHOUT ROWID;

CREATE INDEX junk_filing_by_week ON junk_filing (week);
CREATE INDEX junk_lesson_by_stage ON junk_lesson (stage, at, kind, mailbox);
