-- Administrators, API tokens, the audit log and domain claims. Tenant 0 means the whole host. Roles: 1 mailbox user,
-- 2 help desk, 3 tenant administrator, 4 host administrator.

-- The id is random, so that a web session never refers to a later administrator of the same name.
CREATE TABLE administrator (
    id bigint PRIMARY KEY,
    tenant bigint NOT NULL,
    name text NOT NULL,
    folded text COLLATE "C" NOT NULL UNIQUE,
    role bigint NOT NULL,
    salt bytea NOT NULL,
    iterations bigint NOT NULL,
    stored_key bytea NOT NULL,
    server_key bytea NOT NULL,
    created bigint NOT NULL
);

CREATE INDEX administrator_tenant ON administrator (tenant, folded);

-- The digest is the SHA-256 hash of the token.
CREATE TABLE api_token (
    digest bytea PRIMARY KEY,
    tenant bigint NOT NULL,
    name text NOT NULL,
    folded text COLLATE "C" NOT NULL,
    role bigint NOT NULL,
    can_write bigint NOT NULL,
    created bigint NOT NULL,
    created_by text NOT NULL,
    expires bigint,
    last_used bigint,
    UNIQUE (tenant, folded)
);

-- The names are those at the time of the change. The account is the affected user, or 0. The changes are JSON.
CREATE TABLE audit (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    at bigint NOT NULL,
    actor text NOT NULL,
    role bigint NOT NULL,
    source text NOT NULL,
    action text NOT NULL,
    tenant bigint NOT NULL,
    tenant_name text,
    account bigint NOT NULL,
    target text NOT NULL,
    changes text NOT NULL
);

CREATE INDEX audit_tenant ON audit (tenant, id);
CREATE INDEX audit_account ON audit (account, id) WHERE account <> 0;
CREATE INDEX audit_at ON audit (at);

-- A domain that a tenant has asked for. Nothing but the claim's own operations reads this table, so a claim has no
-- effect on mail. Several tenants can claim one name.
CREATE TABLE domain_claim (
    tenant bigint NOT NULL,
    ascii_name text COLLATE "C" NOT NULL,
    name text NOT NULL,
    proof text NOT NULL,
    created bigint NOT NULL,
    PRIMARY KEY (tenant, ascii_name)
);

-- 1 if the domain began as a tenant's claim. Its postmaster does not get the mail for the host's.
ALTER TABLE domain ADD COLUMN was_claimed bigint NOT NULL DEFAULT 0;

-- 1 while a suspension is the host's, which the tenant cannot lift. Until now, only the host could suspend a user.
ALTER TABLE account ADD COLUMN suspended_by_host bigint NOT NULL DEFAULT 0;
UPDATE account SET suspended_by_host = 1 WHERE suspended;
