-- From here on, nodes exchange mail through sharded entities (wire version 3). PostgresMigrator has checked that no
-- older node has a lease. An older node that was paused meanwhile cannot renew its lease or join again.
UPDATE node SET state = 3, wire_version = 3;
ALTER TABLE node ADD CONSTRAINT node_needs_mailcluster_0_6_or_newer CHECK (wire_version >= 3);
