-- A local copy of a shared message has a body row of its own, with chunks = 0. Its head ends with the fields that name
-- the recipient. Every later byte is that of the body "source", at an offset that is lower by "added".
CREATE TABLE body_tail (
    body bigint PRIMARY KEY,
    source bigint NOT NULL,
    added bigint NOT NULL
);

CREATE INDEX body_tail_source ON body_tail (source);

-- Further envelope recipients that lead to the same mailbox or remote address (SpoolText.Others).
ALTER TABLE spool ADD COLUMN other_recipients text;

-- A node before wire version 4 cannot read such a copy, and would sweep its source. None is written while such a node
-- is a member (CommitSql.InsertTails). One that was paused meanwhile must not join again.
CREATE FUNCTION refuse_node_without_body_tails() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM body_tail) THEN
        RAISE EXCEPTION 'The cluster has been upgraded. This node needs MailCluster 0.7 or newer.';
    END IF;
    RETURN NEW;
END
$$;

CREATE TRIGGER node_needs_body_tails BEFORE INSERT OR UPDATE OF incarnation ON node
FOR EACH ROW WHEN (NEW.wire_version < 4) EXECUTE FUNCTION refuse_node_without_body_tails();
