-- 1 while the user has an authenticator app or a passkey. Mail logins read this column instead of second_factor.
ALTER TABLE account ADD COLUMN has_second_factor bigint NOT NULL DEFAULT 0;

-- 1 if the tenant chose the requirement, 2 if the host imposed it.
ALTER TABLE tenant ADD COLUMN requires_second_factor bigint NOT NULL DEFAULT 0;

-- The owner is the id of an account, or the negated id of an administrator. Kinds: 1 authenticator app, 2 passkey,
-- 3 recovery code. The counter is the last accepted TOTP time step or the passkey's signature counter. The id is a
-- passkey's credential id or the hash of a recovery code. The flags are a passkey's backup eligibility. The attempts
-- are the TOTP codes that were tried since the owner last passed the second step.
CREATE TABLE second_factor (
    owner bigint NOT NULL,
    id text NOT NULL,
    kind bigint NOT NULL,
    name text NOT NULL,
    secret bytea,
    public_key bytea,
    flags bigint NOT NULL,
    counter bigint NOT NULL,
    attempts bigint NOT NULL DEFAULT 0,
    created bigint NOT NULL,
    last_used bigint,
    PRIMARY KEY (owner, id)
);
