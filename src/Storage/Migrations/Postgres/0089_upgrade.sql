-- The time in milliseconds for which only new nodes have run, and the moment up to which it is counted.
CREATE TABLE upgrade_clock (id bigint PRIMARY KEY, running bigint NOT NULL, counted bigint NOT NULL);
INSERT INTO upgrade_clock VALUES (1, 0, 0);

-- Single numbers that one start leaves for the next.
CREATE TABLE store_value (name text PRIMARY KEY, value bigint NOT NULL);

-- A node of 0.8.0 (wire version 5, schema 88) can join until the upgrade is finished. An older node cannot. This also
-- stops a node that was paused meanwhile. A join and the finish both lock cluster_version, so they never overlap.
CREATE FUNCTION check_old_node() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM schema_version WHERE version > 88) THEN
        RAISE EXCEPTION 'The upgrade of the cluster is finished. This node needs MailCluster 0.9 or newer.';
    ELSIF NEW.wire_version < 5 THEN
        RAISE EXCEPTION 'The cluster has been upgraded. This node needs MailCluster 0.8 or newer.';
    ELSIF NEW.incarnation IS DISTINCT FROM OLD.incarnation THEN
        UPDATE upgrade_clock SET running = 0, counted = 0;
    END IF;
    RETURN NEW;
END
$$;

CREATE TRIGGER check_old_node BEFORE INSERT OR UPDATE OF lease_until ON node
FOR EACH ROW WHEN (NEW.wire_version < 6 AND NEW.lease_until > clock_timestamp()) EXECUTE FUNCTION check_old_node();

-- The remaining statements remove what served only nodes before 0.8.0.
DROP TRIGGER node_needs_body_tails ON node;
DROP TRIGGER node_needs_sealing ON node;
DROP FUNCTION refuse_node_without_body_tails, refuse_node_without_sealing;

CREATE OR REPLACE FUNCTION draw_permanent_id() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    NEW.permanent_id := ('x' || encode(sha256(uuid_send(gen_random_uuid())), 'hex'))::bit(62)::bigint
        | (1::bigint << 62);
    RETURN NEW;
END $$;
