-- A table that is published for logical replication refuses UPDATE and DELETE unless it has a replica identity.
-- These have no primary key: the first two can have equal rows, and the third has only one.
ALTER TABLE text_removal REPLICA IDENTITY FULL;
ALTER TABLE acme_order REPLICA IDENTITY FULL;
ALTER TABLE junk_model REPLICA IDENTITY FULL;
