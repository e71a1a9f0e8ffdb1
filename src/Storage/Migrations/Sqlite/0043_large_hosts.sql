CREATE INDEX tenant_sending_pool ON tenant_sending (value, tenant, name) WHERE name IN ('pool', 'forwardPool');
CREATE INDEX domain_setting_pool ON domain_setting (value, domain, name) WHERE name IN ('pool', 'forwardPool');

-- PostgreSQL keeps counters behind these views. Here a counter would cost every delivery more than the views cost.
CREATE VIEW host_usage AS SELECT month, users, messages, octets, received FROM usage_total WHERE scope < 0;

CREATE VIEW host_size AS SELECT (SELECT count(*) FROM tenant) AS tenants, (SELECT count(*) FROM domain) AS domains;
