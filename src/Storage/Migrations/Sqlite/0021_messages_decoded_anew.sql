-- Envelopes, structures and previews are computed differently from here on (CachedText 13 and 14), and more text is
-- decoded for the full-text index. Both are filled again on demand.
DELETE FROM message_cache;

-- Without the trigger, the tables are emptied at once and not row by row.
DROP TRIGGER text_index_goes_with_its_row;
DELETE FROM indexed_text;
INSERT INTO text_index (text_index) VALUES ('delete-all');

CREATE TRIGGER text_index_goes_with_its_row AFTER DELETE ON indexed_text BEGIN
    DELETE FROM text_index WHERE rowid = OLD.id;
END;
