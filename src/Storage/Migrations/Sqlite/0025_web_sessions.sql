-- A browser that is logged in to the console. Only the SHA-256 hash of its cookie is stored. "stamp" changes with the
-- password, which ends the session. "login" is the id of an account, or the negated id of an administrator.
CREATE TABLE web_session (
    hash BLOB PRIMARY KEY,
    login INTEGER NOT NULL,
    stamp INTEGER NOT NULL,
    second_step INTEGER NOT NULL,
    created INTEGER NOT NULL,
    seen INTEGER NOT NULL
);

CREATE INDEX web_session_login ON web_session (login, created);
CREATE INDEX web_session_seen ON web_session (seen);

-- The Data Protection key with which all nodes sign the console's forms and messages.
CREATE TABLE console_key (
    id INTEGER PRIMARY KEY,
    secret BLOB NOT NULL
);

-- What one run of a node counted in one hour. Each text column holds lines of a name, a tab and a count.
CREATE TABLE activity (
    hour INTEGER NOT NULL,
    run INTEGER NOT NULL,
    written INTEGER NOT NULL,
    queue_peak INTEGER NOT NULL,
    queue_last INTEGER NOT NULL,
    events TEXT NOT NULL,
    reasons TEXT NOT NULL,
    connections TEXT NOT NULL,
    refusals TEXT NOT NULL,
    PRIMARY KEY (hour, run)
);

-- The last login of a user with each protocol from each address.
CREATE TABLE recent_login (
    account INTEGER NOT NULL,
    protocol TEXT NOT NULL,
    source TEXT NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (account, protocol, source)
) WITHOUT ROWID;

CREATE INDEX recent_login_at ON recent_login (at);

-- A session that a suspension or a removal has ended must not return when that is undone.
CREATE TRIGGER end_web_sessions_of_account AFTER UPDATE OF suspended, removed ON account
WHEN NEW.suspended OR NEW.removed IS NOT NULL BEGIN
    DELETE FROM web_session WHERE login = NEW.id;
END;

CREATE TRIGGER end_web_sessions_of_tenant AFTER UPDATE OF is_suspended ON tenant WHEN NEW.is_suspended <> 0 BEGIN
    DELETE FROM web_session WHERE login IN (SELECT id FROM account WHERE tenant = NEW.id)
        OR login IN (SELECT -id FROM administrator WHERE tenant = NEW.id);
END;
