-- A browser that is logged in to the console. Only the SHA-256 hash of its cookie is stored. "stamp" changes with the
-- password, which ends the session. "login" is the id of an account, or the negated id of an administrator.
CREATE TABLE web_session (
    hash bytea PRIMARY KEY,
    login bigint NOT NULL,
    stamp bigint NOT NULL,
    second_step bigint NOT NULL,
    created bigint NOT NULL,
    seen bigint NOT NULL
);

CREATE INDEX web_session_login ON web_session (login, created);
CREATE INDEX web_session_seen ON web_session (seen);

-- The Data Protection key with which all nodes sign the console's forms and messages.
CREATE TABLE console_key (
    id bigint PRIMARY KEY,
    secret bytea NOT NULL
);

-- What one run of a node counted in one hour. Each text column holds lines of a name, a tab and a count.
CREATE TABLE activity (
    hour bigint NOT NULL,
    run bigint NOT NULL,
    written bigint NOT NULL,
    queue_peak bigint NOT NULL,
    queue_last bigint NOT NULL,
    events text NOT NULL,
    reasons text NOT NULL,
    connections text NOT NULL,
    refusals text NOT NULL,
    PRIMARY KEY (hour, run)
);

-- The last login of a user with each protocol from each address.
CREATE TABLE recent_login (
    account bigint NOT NULL,
    protocol text NOT NULL,
    source text NOT NULL,
    at bigint NOT NULL,
    PRIMARY KEY (account, protocol, source)
);

CREATE INDEX recent_login_at ON recent_login (at);

-- A session that a suspension or a removal has ended must not return when that is undone.
CREATE FUNCTION end_web_sessions() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_TABLE_NAME = 'account' THEN
        DELETE FROM web_session WHERE login = NEW.id;
    ELSE
        DELETE FROM web_session WHERE login IN
            (SELECT id FROM account WHERE tenant = NEW.id UNION ALL SELECT -id FROM administrator WHERE tenant = NEW.id);
    END IF;
    RETURN NULL;
END $$;

CREATE TRIGGER end_web_sessions AFTER UPDATE OF suspended, removed ON account
FOR EACH ROW WHEN (NEW.suspended OR NEW.removed IS NOT NULL) EXECUTE FUNCTION end_web_sessions();

CREATE TRIGGER end_web_sessions AFTER UPDATE OF is_suspended ON tenant
FOR EACH ROW WHEN (NEW.is_suspended <> 0) EXECUTE FUNCTION end_web_sessions();
