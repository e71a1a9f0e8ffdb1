-- "accepted_generation" and "accepted_at" describe the last owner marker that the bucket is known to have accepted.
-- "outdated" is when a node found the bucket older than this database (decision 101). It is NULL again after an audit
-- that began later. "outdated_audit" is 1 once such an audit has begun.
ALTER TABLE body_store
    ADD COLUMN accepted_generation bigint NOT NULL DEFAULT 0,
    ADD COLUMN accepted_at bigint NOT NULL DEFAULT 0,
    ADD COLUMN outdated bigint,
    ADD COLUMN outdated_audit bigint NOT NULL DEFAULT 0;
