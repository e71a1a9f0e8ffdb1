-- The host's locks. A row stays for a while after it is lifted, because no mail expires while it exists.
CREATE TABLE tenant_lock (
    tenant bigint PRIMARY KEY,
    message text NOT NULL,
    lifted bigint
);
CREATE INDEX tenant_lock_lifted ON tenant_lock (lifted) WHERE lifted IS NOT NULL;

CREATE TABLE user_lock (
    mailbox bigint PRIMARY KEY,
    message text NOT NULL,
    lifted bigint
);
CREATE INDEX user_lock_lifted ON user_lock (lifted) WHERE lifted IS NOT NULL;

-- A terminated tenant also has is_suspended set. "since" is -1 once its erasure has begun.
CREATE TABLE termination (
    tenant bigint PRIMARY KEY,
    since bigint NOT NULL,
    was_suspended bigint NOT NULL
);
CREATE INDEX termination_since ON termination (since);
