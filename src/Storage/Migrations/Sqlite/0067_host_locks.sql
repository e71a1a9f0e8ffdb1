-- The host's locks. A row stays for a while after it is lifted, because no mail expires while it exists.
CREATE TABLE tenant_lock (
    tenant INTEGER PRIMARY KEY,
    message TEXT NOT NULL,
    lifted INTEGER
) STRICT;
CREATE INDEX tenant_lock_lifted ON tenant_lock (lifted) WHERE lifted IS NOT NULL;

CREATE TABLE user_lock (
    mailbox INTEGER PRIMARY KEY,
    message TEXT NOT NULL,
    lifted INTEGER
) STRICT;
CREATE INDEX user_lock_lifted ON user_lock (lifted) WHERE lifted IS NOT NULL;

-- A terminated tenant also has is_suspended set. "since" is -1 once its erasure has begun.
CREATE TABLE termination (
    tenant INTEGER PRIMARY KEY,
    since INTEGER NOT NULL,
    was_suspended INTEGER NOT NULL
) STRICT;
CREATE INDEX termination_since ON termination (since);
