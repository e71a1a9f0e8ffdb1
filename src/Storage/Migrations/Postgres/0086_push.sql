-- The only row holds the key with which all nodes sign push messages (RFC 8292).
CREATE TABLE push_key (
    id bigint PRIMARY KEY,
    secret bytea NOT NULL
);

-- The secret holds the URL, the keys, the other properties and the login. "pushed" describes the states last sent.
CREATE TABLE push_subscription (
    account bigint NOT NULL,
    id bigint NOT NULL,
    expires bigint NOT NULL,
    secret bytea NOT NULL,
    pushed text NOT NULL,
    PRIMARY KEY (account, id)
);
