-- The queue of lessons, and what the classifier has learned from. "kind" is a LessonKind. "is_read" says that
-- "features" is set. "to_send" is 0 once rspamd has the lesson, and otherwise 1 plus the number of failed attempts.
CREATE TABLE junk_lesson (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    mailbox bigint NOT NULL,
    body bigint NOT NULL,
    octets bigint NOT NULL,
    kind bigint NOT NULL,
    at bigint NOT NULL,
    to_send bigint NOT NULL DEFAULT 1,
    is_read bigint NOT NULL DEFAULT 0,
    features bytea NOT NULL DEFAULT ''
);

CREATE UNIQUE INDEX junk_lesson_body ON junk_lesson (mailbox, body);
CREATE INDEX junk_lesson_of_user ON junk_lesson (mailbox, kind, at);
CREATE INDEX junk_lesson_by_age ON junk_lesson (kind, at, mailbox, is_read);
CREATE INDEX junk_lesson_unread ON junk_lesson (at) WHERE is_read = 0;
CREATE INDEX junk_lesson_unsent ON junk_lesson (to_send, at) WHERE to_send > 0;

-- The only row. "seed" is the key of the features' hashes, and "lessons" identifies what the weights were made from.
CREATE TABLE junk_model (
    seed bigint NOT NULL,
    version bigint NOT NULL DEFAULT 0,
    lessons text NOT NULL DEFAULT '',
    weights bytea NOT NULL DEFAULT ''
);

INSERT INTO junk_model (seed) VALUES (('x' || right(replace(gen_random_uuid()::text, '-', ''), 16))::bit(64)::bigint);

-- The tenants that neither teach the junk filters nor have their mail judged by the classifier.
CREATE TABLE tenant_junk_opt_out (
    tenant bigint PRIMARY KEY
);

-- Hashes of the addresses that a user has written to.
CREATE TABLE correspondent (
    mailbox bigint NOT NULL,
    hash bigint NOT NULL,
    used bigint NOT NULL,
    PRIMARY KEY (mailbox, hash)
);

CREATE INDEX correspondent_by_age ON correspondent (mailbox, used);

-- Older entries may hold malware, so only an administrator can release them.
ALTER TABLE quarantine ADD COLUMN user_releases bigint NOT NULL DEFAULT 0;
ALTER TABLE tenant_quarantine ADD COLUMN for_users bigint NOT NULL DEFAULT 0;
ALTER TABLE tenant_quarantine ADD COLUMN has_digest bigint NOT NULL DEFAULT 0;

-- When a user was last sent a digest of the quarantine.
CREATE TABLE quarantine_digest (
    mailbox bigint PRIMARY KEY,
    sent bigint NOT NULL
);
