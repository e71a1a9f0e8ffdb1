-- These find the retention times of both parties.
CREATE INDEX CONCURRENTLY account_any_retention ON account (id) WHERE retention_days > 0 OR own_retention_days > 0;
CREATE INDEX CONCURRENTLY account_own_retention ON account (own_retention_days)
    WHERE own_retention_days > 0 AND removed IS NULL;
CREATE INDEX CONCURRENTLY domain_own_retention ON domain (own_retention_days) WHERE own_retention_days > 0;
