-- SCIM clients look groups up by this attribute.
CREATE INDEX CONCURRENTLY user_group_external_id ON user_group (tenant, external_id) WHERE external_id IS NOT NULL;
