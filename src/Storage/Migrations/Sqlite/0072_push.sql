-- The only row holds the key with which all nodes sign push messages (RFC 8292).
CREATE TABLE push_key (
    id INTEGER PRIMARY KEY,
    secret BLOB NOT NULL
) STRICT;

-- The secret holds the URL, the keys, the other properties and the login. "pushed" describes the states last sent.
CREATE TABLE push_subscription (
    account INTEGER NOT NULL,
    id INTEGER NOT NULL,
    expires INTEGER NOT NULL,
    secret BLOB NOT NULL,
    pushed TEXT NOT NULL,
    PRIMARY KEY (account, id)
) STRICT;
