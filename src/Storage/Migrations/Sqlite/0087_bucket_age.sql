-- The generation and the time of the last owner marker that the bucket is known to have accepted.
ALTER TABLE body_store ADD COLUMN accepted_generation INTEGER NOT NULL DEFAULT 0;

ALTER TABLE body_store ADD COLUMN accepted_at INTEGER NOT NULL DEFAULT 0;

-- When a node found the bucket older than this database (decision 101). It is NULL again after an audit that began
-- later. "outdated_audit" is 1 once such an audit has begun.
ALTER TABLE body_store ADD COLUMN outdated INTEGER;

ALTER TABLE body_store ADD COLUMN outdated_audit INTEGER NOT NULL DEFAULT 0;
