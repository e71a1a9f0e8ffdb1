-- The MTA-STS policy (RFC 8461) that was fetched last for each domain elsewhere. "id" is from its TXT record.
CREATE TABLE sts_policy (
    domain TEXT NOT NULL PRIMARY KEY,
    id TEXT NOT NULL,
    policy TEXT NOT NULL,
    fetched INTEGER NOT NULL
) STRICT;

CREATE INDEX sts_policy_fetched ON sts_policy (fetched);
