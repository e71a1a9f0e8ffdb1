-- The addresses of each source pool. A pool exists while it has an address.
CREATE TABLE source_address (
    pool text COLLATE "C" NOT NULL,
    address text COLLATE "C" NOT NULL,
    helo_name text NOT NULL,
    PRIMARY KEY (pool, address)
);

-- Sending settings. A setting without a row is inherited. Tenant 0 is the host, and a domain's pools are rows of
-- domain_setting. A name that begins with "tenant." is a limit that the tenant has set for itself.
CREATE TABLE tenant_sending (
    tenant bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    value text NOT NULL,
    PRIMARY KEY (tenant, name)
);

CREATE TABLE account_sending (
    account bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    value text NOT NULL,
    PRIMARY KEY (account, name)
);

-- A destination is a remote domain with A-labels, or "*." and a domain.
CREATE TABLE destination_sending (
    destination text COLLATE "C" NOT NULL,
    name text COLLATE "C" NOT NULL,
    value text NOT NULL,
    PRIMARY KEY (destination, name)
);

-- The further addresses that a user may send as, in lower case with A-labels. "*@domain" stands for a whole domain.
CREATE TABLE send_as (
    account bigint NOT NULL,
    address text COLLATE "C" NOT NULL,
    is_external bigint NOT NULL,
    PRIMARY KEY (account, address)
);
