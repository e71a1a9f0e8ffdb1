-- What a later pass of an import needs to follow a message: its body, which stays the same when the message is moved,
-- and the importer's note on its state at the source. Marks of earlier versions have neither.
ALTER TABLE import_mark ADD COLUMN body INTEGER;
ALTER TABLE import_mark ADD COLUMN note TEXT;

-- In a folder that has taken another server's UIDs, new mail gets UIDs from here on. Until then "uid_next" stays low,
-- so that later passes can keep their UIDs too. 0 for all other folders. Such a folder has "recent_from" 0 until a
-- client opens it.
ALTER TABLE folder ADD COLUMN own_uids_from INTEGER NOT NULL DEFAULT 0;
