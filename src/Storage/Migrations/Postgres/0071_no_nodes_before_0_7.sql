-- PostgresMigrator has checked that no node before 0.7.0 (wire version 4) has a lease. One that was paused meanwhile
-- can neither renew its lease nor join again.
CREATE OR REPLACE FUNCTION refuse_node_without_body_tails() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'The cluster has been upgraded. This node needs MailCluster 0.7 or newer.';
END
$$;

CREATE OR REPLACE TRIGGER node_needs_body_tails BEFORE INSERT OR UPDATE OF lease_until ON node
FOR EACH ROW WHEN (NEW.wire_version < 4 AND NEW.lease_until > clock_timestamp())
EXECUTE FUNCTION refuse_node_without_body_tails();
