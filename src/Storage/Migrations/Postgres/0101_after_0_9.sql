-- Only nodes of 0.8.0 needed this trigger. Later versions mark a converted mailbox themselves.
DROP TRIGGER note_conversion ON audit;
DROP FUNCTION note_conversion;

-- A node of 0.9.0 (wire version 6, schema 100) can join until the upgrade is finished. An older node cannot. This also
-- stops a node that was paused meanwhile. A join and the finish both lock cluster_version, so they never overlap.
CREATE OR REPLACE FUNCTION check_old_node() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF EXISTS (SELECT FROM schema_version WHERE version > 100) THEN
        RAISE EXCEPTION 'The upgrade of the cluster is finished. This node needs MailCluster 0.10 or newer.';
    ELSIF NEW.wire_version < 6 THEN
        RAISE EXCEPTION 'The cluster has been upgraded. This node needs MailCluster 0.9 or newer.';
    ELSIF NEW.incarnation IS DISTINCT FROM OLD.incarnation THEN
        UPDATE upgrade_clock SET running = 0, counted = 0;
    END IF;
    RETURN NEW;
END
$$;

DROP TRIGGER check_old_node ON node;
CREATE TRIGGER check_old_node BEFORE INSERT OR UPDATE OF lease_until ON node
FOR EACH ROW WHEN (NEW.wire_version < 7 AND NEW.lease_until > clock_timestamp()) EXECUTE FUNCTION check_old_node();
