-- Administrators, API tokens, the audit log and domain claims. Tenant 0 means the whole host. Roles: 1 mailbox user,
-- 2 help desk, 3 tenant administrator, 4 host administrator.

-- The id is random, so that a web session never refers to a later administrator of the same name.
CREATE TABLE administrator (
    id INTEGER PRIMARY KEY,
    tenant INTEGER NOT NULL,
    name TEXT NOT NULL,
    folded TEXT NOT NULL UNIQUE,
    role INTEGER NOT NULL,
    salt BLOB NOT NULL,
    iterations INTEGER NOT NULL,
    stored_key BLOB NOT NULL,
    server_key BLOB NOT NULL,
    created INTEGER NOT NULL
);

CREATE INDEX administrator_tenant ON administrator (tenant, folded);

-- The digest is the SHA-256 hash of the token.
CREATE TABLE api_token (
    digest BLOB PRIMARY KEY,
    tenant INTEGER NOT NULL,
    name TEXT NOT NULL,
    folded TEXT NOT NULL,
    role INTEGER NOT NULL,
    can_write INTEGER NOT NULL,
    created INTEGER NOT NULL,
    created_by TEXT NOT NULL,
    expires INTEGER,
    last_used INTEGER,
    UNIQUE (tenant, folded)
);

-- The names are those at the time of the change. The account is the affected user, or 0. The changes are JSON.
CREATE TABLE audit (
    id INTEGER PRIMARY KEY,
    at INTEGER NOT NULL,
    actor TEXT NOT NULL,
    role INTEGER NOT NULL,
    source TEXT NOT NULL,
    action TEXT NOT NULL,
    tenant INTEGER NOT NULL,
    tenant_name TEXT,
    account INTEGER NOT NULL,
    target TEXT NOT NULL,
    changes TEXT NOT NULL
);

CREATE INDEX audit_tenant ON audit (tenant, id);
CREATE INDEX audit_account ON audit (account, id) WHERE account <> 0;
CREATE INDEX audit_at ON audit (at);

-- A domain that a tenant has asked for. Nothing but the claim's own operations reads this table, so a claim has no
-- effect on mail. Several tenants can claim one name.
CREATE TABLE domain_claim (
    tenant INTEGER NOT NULL,
    ascii_name TEXT NOT NULL,
    name TEXT NOT NULL,
    proof TEXT NOT NULL,
    created INTEGER NOT NULL,
    PRIMARY KEY (tenant, ascii_name)
);

-- 1 if the domain began as a tenant's claim. Its postmaster does not get the mail for the host's.
ALTER TABLE domain ADD COLUMN was_claimed INTEGER NOT NULL DEFAULT 0;

-- 1 while a suspension is the host's, which the tenant cannot lift. Until now, only the host could suspend a user.
ALTER TABLE account ADD COLUMN suspended_by_host INTEGER NOT NULL DEFAULT 0;
UPDATE account SET suspended_by_host = 1 WHERE suspended;
