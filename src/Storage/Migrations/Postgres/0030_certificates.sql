-- Certificates from an ACME CA (RFC 8555). Times are Unix milliseconds.

-- One row for each hosted domain, and one for each of the host's own names (domain 0). "subject" is the name in
-- A-labels, and "folded" copies domain.folded, so that a renamed domain is noticed. A node that works on the row sets
-- "claim" and keeps "due" in the future, so another node takes over when it dies. "version" is 0 without a certificate.
CREATE TABLE certificate (
    domain bigint NOT NULL,
    subject text COLLATE "C" NOT NULL,
    folded text COLLATE "C" NOT NULL,
    queue bigint NOT NULL,
    due bigint NOT NULL,
    claim bigint NOT NULL DEFAULT 0,
    requests bigint NOT NULL DEFAULT 0,
    seen bigint NOT NULL DEFAULT 0,
    has_problem bigint NOT NULL DEFAULT 0,
    progress text NOT NULL DEFAULT '{}',
    version bigint NOT NULL DEFAULT 0,
    names text NOT NULL DEFAULT '',
    directory text NOT NULL DEFAULT '',
    not_before bigint NOT NULL DEFAULT 0,
    not_after bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (domain, subject)
);

CREATE INDEX certificate_due ON certificate (queue, due);
CREATE INDEX certificate_subject ON certificate (subject, domain);
CREATE INDEX certificate_version ON certificate (version, domain);

-- The PEM chain with its key, and the key of the open order.
CREATE TABLE certificate_key (
    domain bigint NOT NULL,
    subject text COLLATE "C" NOT NULL,
    chain text,
    private_key bytea,
    order_key bytea,
    PRIMARY KEY (domain, subject)
);

-- The account at each CA, by directory URL. No request is sent to the CA before "paused_until" (our backoff) or
-- "held_until" (its Retry-After). "settings" is a hash of the settings that the schedule was computed with.
CREATE TABLE acme_account (
    directory text COLLATE "C" NOT NULL PRIMARY KEY,
    private_key bytea,
    url text NOT NULL DEFAULT '',
    contact text NOT NULL DEFAULT '',
    paused_until bigint NOT NULL DEFAULT 0,
    held_until bigint NOT NULL DEFAULT 0,
    limited text NOT NULL DEFAULT '',
    settings text NOT NULL DEFAULT '',
    failures bigint NOT NULL DEFAULT 0,
    problem text NOT NULL DEFAULT ''
);

-- When recent orders were placed, for pacing.
CREATE TABLE acme_order (
    directory text COLLATE "C" NOT NULL,
    placed bigint NOT NULL
);

CREATE INDEX acme_order_placed ON acme_order (directory, placed);

-- The open challenges, which every node answers.
CREATE TABLE acme_challenge (
    name text COLLATE "C" NOT NULL PRIMARY KEY,
    token text NOT NULL,
    key_authorization text NOT NULL,
    expires bigint NOT NULL
);
