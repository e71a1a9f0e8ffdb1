-- Finds the outbound mail of locked tenants. The last condition is always true, and keeps other queries off the index.
CREATE INDEX CONCURRENTLY spool_tenant ON spool (tenant, id) WHERE NOT local AND (marks & 32) = 0 AND octets >= 0;
