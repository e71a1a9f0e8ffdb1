-- The tenants whose subjects the message trace records.
CREATE TABLE tenant_trace (
    tenant bigint PRIMARY KEY
);

-- The last result of looking up a domain's MX records. It holds only while the domain has this name.
CREATE TABLE domain_mx (
    domain bigint PRIMARY KEY,
    name text NOT NULL,
    state text NOT NULL,
    checked bigint NOT NULL
);

CREATE INDEX domain_mx_wrong ON domain_mx (domain) WHERE state IN ('missing', 'different');
