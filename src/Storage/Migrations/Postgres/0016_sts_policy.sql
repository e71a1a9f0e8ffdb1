-- The MTA-STS policy (RFC 8461) that was fetched last for each domain elsewhere. "id" is from its TXT record.
CREATE TABLE sts_policy (
    domain text COLLATE "C" PRIMARY KEY,
    id text NOT NULL,
    policy text NOT NULL,
    fetched bigint NOT NULL
);

CREATE INDEX sts_policy_fetched ON sts_policy (fetched);
