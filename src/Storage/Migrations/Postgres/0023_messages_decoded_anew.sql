-- Envelopes, structures and previews are computed differently from here on (CachedText 13 and 14), and more text is
-- decoded for the full-text index. Both are filled again on demand.
TRUNCATE message_cache, indexed_text;

-- During a rolling upgrade, older nodes still add their terms, which would hide matches from the upgraded nodes. They
-- do not know this column, so their rows are discarded, and they search by reading the messages.
ALTER TABLE indexed_text ADD COLUMN IF NOT EXISTS version smallint NOT NULL DEFAULT 0;

CREATE OR REPLACE FUNCTION discard_row() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RETURN NULL;
END
$$;

CREATE OR REPLACE TRIGGER discard_outdated_terms BEFORE INSERT ON indexed_text
    FOR EACH ROW WHEN (NEW.version < 1) EXECUTE FUNCTION discard_row();
