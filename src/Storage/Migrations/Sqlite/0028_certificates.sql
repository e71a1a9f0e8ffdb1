-- Certificates from an ACME CA (RFC 8555). Times are Unix milliseconds.

-- One row for each hosted domain, and one for each of the host's own names (domain 0). "subject" is the name in
-- A-labels, and "folded" copies domain.folded, so that a renamed domain is noticed. A node that works on the row sets
-- "claim" and keeps "due" in the future, so another node takes over when it dies. "version" is 0 without a certificate.
CREATE TABLE certificate (
    domain INTEGER NOT NULL,
    subject TEXT NOT NULL,
    folded TEXT NOT NULL,
    queue INTEGER NOT NULL,
    due INTEGER NOT NULL,
    claim INTEGER NOT NULL DEFAULT 0,
    requests INTEGER NOT NULL DEFAULT 0,
    seen INTEGER NOT NULL DEFAULT 0,
    has_problem INTEGER NOT NULL DEFAULT 0,
    progress TEXT NOT NULL DEFAULT '{}',
    version INTEGER NOT NULL DEFAULT 0,
    names TEXT NOT NULL DEFAULT '',
    directory TEXT NOT NULL DEFAULT '',
    not_before INTEGER NOT NULL DEFAULT 0,
    not_after INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (domain, subject)
) STRICT;

CREATE INDEX certificate_due ON certificate (queue, due);
CREATE INDEX certificate_subject ON certificate (subject, domain);
CREATE INDEX certificate_version ON certificate (version, domain);

-- The PEM chain with its key, and the key of the open order.
CREATE TABLE certificate_key (
    domain INTEGER NOT NULL,
    subject TEXT NOT NULL,
    chain TEXT,
    private_key BLOB,
    order_key BLOB,
    PRIMARY KEY (domain, subject)
) STRICT;

-- The account at each CA, by directory URL. No request is sent to the CA before "paused_until" (our backoff) or
-- "held_until" (its Retry-After). "settings" is a hash of the settings that the schedule was computed with.
CREATE TABLE acme_account (
    directory TEXT NOT NULL PRIMARY KEY,
    private_key BLOB,
    url TEXT NOT NULL DEFAULT '',
    contact TEXT NOT NULL DEFAULT '',
    paused_until INTEGER NOT NULL DEFAULT 0,
    held_until INTEGER NOT NULL DEFAULT 0,
    limited TEXT NOT NULL DEFAULT '',
    settings TEXT NOT NULL DEFAULT '',
    failures INTEGER NOT NULL DEFAULT 0,
    problem TEXT NOT NULL DEFAULT ''
) STRICT;

-- When recent orders were placed, for pacing.
CREATE TABLE acme_order (
    directory TEXT NOT NULL,
    placed INTEGER NOT NULL
) STRICT;

CREATE INDEX acme_order_placed ON acme_order (directory, placed);

-- The open challenges, which every node answers.
CREATE TABLE acme_challenge (
    name TEXT NOT NULL PRIMARY KEY,
    token TEXT NOT NULL,
    key_authorization TEXT NOT NULL,
    expires INTEGER NOT NULL
) STRICT;
