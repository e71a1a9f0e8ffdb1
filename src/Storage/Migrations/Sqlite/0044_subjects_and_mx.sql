-- The tenants whose subjects the message trace records.
CREATE TABLE tenant_trace (
    tenant INTEGER PRIMARY KEY
) STRICT;

-- The last result of looking up a domain's MX records. It holds only while the domain has this name.
CREATE TABLE domain_mx (
    domain INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    state TEXT NOT NULL,
    checked INTEGER NOT NULL
) STRICT;

CREATE INDEX domain_mx_wrong ON domain_mx (domain) WHERE state IN ('missing', 'different');
