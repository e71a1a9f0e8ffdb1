CREATE INDEX CONCURRENTLY domain_in_setup ON domain (tenant, id) WHERE in_setup = 1;
