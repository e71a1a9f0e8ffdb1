-- What a node publishes for the others; see NodeReport. It is valid while reported_by is the row's incarnation.
ALTER TABLE node ADD COLUMN reported_by bigint;
ALTER TABLE node ADD COLUMN sessions integer;
ALTER TABLE node ADD COLUMN source_addresses text;
ALTER TABLE node ADD COLUMN pools_digest text;
