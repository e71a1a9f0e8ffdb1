-- The addresses of each source pool. A pool exists while it has an address.
CREATE TABLE source_address (
    pool TEXT NOT NULL,
    address TEXT NOT NULL,
    helo_name TEXT NOT NULL,
    PRIMARY KEY (pool, address)
) WITHOUT ROWID;

-- Sending settings. A setting without a row is inherited. Tenant 0 is the host, and a domain's pools are rows of
-- domain_setting. A name that begins with "tenant." is a limit that the tenant has set for itself.
CREATE TABLE tenant_sending (
    tenant INTEGER NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (tenant, name)
) WITHOUT ROWID;

CREATE TABLE account_sending (
    account INTEGER NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (account, name)
) WITHOUT ROWID;

-- A destination is a remote domain with A-labels, or "*." and a domain.
CREATE TABLE destination_sending (
    destination TEXT NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (destination, name)
) WITHOUT ROWID;

-- The further addresses that a user may send as, in lower case with A-labels. "*@domain" stands for a whole domain.
CREATE TABLE send_as (
    account INTEGER NOT NULL,
    address TEXT NOT NULL,
    is_external INTEGER NOT NULL,
    PRIMARY KEY (account, address)
) WITHOUT ROWID;
