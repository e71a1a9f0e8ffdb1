CREATE INDEX CONCURRENTLY account_permanent_id ON account (coalesce(permanent_id, id), tenant);
CREATE INDEX CONCURRENTLY tenant_permanent_id ON tenant (coalesce(permanent_id, id));
