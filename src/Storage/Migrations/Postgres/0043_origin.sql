-- Who handed the message in, and how a remote recipient was reached (see OriginText). Both are NULL in the rows that
-- version 0.6.0 writes.
ALTER TABLE spool ADD COLUMN origin text;
ALTER TABLE spool ADD COLUMN route text;

-- The address user+tag, if an alias has led to the mailbox under it.
ALTER TABLE spool ADD COLUMN alias_target text;
