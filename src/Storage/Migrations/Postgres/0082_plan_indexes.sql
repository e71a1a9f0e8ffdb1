-- These find the holders of a plan, and the tenants that can be full.
CREATE INDEX CONCURRENTLY tenant_plan ON tenant (plan, id) WHERE plan IS NOT NULL;
CREATE INDEX CONCURRENTLY tenant_limited ON tenant (id) WHERE plan IS NOT NULL OR total_octets IS NOT NULL;
CREATE INDEX CONCURRENTLY account_plan ON account (plan) WHERE plan IS NOT NULL;
CREATE INDEX CONCURRENTLY account_tenant_plan ON account (tenant, plan) WHERE plan IS NOT NULL;
