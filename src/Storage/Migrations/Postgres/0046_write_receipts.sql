-- The reply to the latest mailbox write in each slot of a requesting node. A null reply marks a cancelled write.
-- The free space lets PostgreSQL update a row in its page, without a new index entry.
CREATE TABLE write_receipt (
    incarnation bigint NOT NULL,
    slot integer NOT NULL,
    sequence bigint NOT NULL,
    reply bytea,
    written timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (incarnation, slot)
) WITH (fillfactor = 20);
