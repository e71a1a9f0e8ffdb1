-- Only version 0.8.0 needed this trigger. Later versions mark a converted mailbox themselves.
DROP TRIGGER note_conversion;
