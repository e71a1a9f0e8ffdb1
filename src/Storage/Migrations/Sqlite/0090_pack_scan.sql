-- The messages after "number" and up to "scan_number" have been looked at. "scan_oldest" is the earliest date of those
-- that will be cold before their turn, such as imported mail. Both count only while "scan_round" equals
-- body_store.pack_round. Version 0.9.0 ignores them, and "number" keeps its meaning.
ALTER TABLE pack_position ADD COLUMN scan_round INTEGER NOT NULL DEFAULT 0;
ALTER TABLE pack_position ADD COLUMN scan_number INTEGER NOT NULL DEFAULT 0;
ALTER TABLE pack_position ADD COLUMN scan_oldest INTEGER NOT NULL DEFAULT 9223372036854775807;

-- An import can correct the date or the number of a message that has been looked at.
CREATE TRIGGER note_corrected_message AFTER UPDATE OF internal_date, number ON message BEGIN
    UPDATE pack_position SET scan_oldest = NEW.internal_date
    WHERE mailbox = NEW.mailbox AND scan_oldest > NEW.internal_date;
END;
