-- The digest job first asks whether any tenant wants digests.
CREATE INDEX tenant_quarantine_digest ON tenant_quarantine (tenant) WHERE has_digest = 1;
