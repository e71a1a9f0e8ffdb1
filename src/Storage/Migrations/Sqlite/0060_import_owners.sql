-- Finds the other mailboxes that a source was imported into. The marks of messages are left out.
CREATE INDEX import_mark_owner ON import_mark (source) WHERE body IS NULL AND note IS NOT NULL;
