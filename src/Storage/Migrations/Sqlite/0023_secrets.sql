-- The data key encrypts the secrets in this store. The table has one row, or none if no master key was ever set.
-- "is_active" is 0 while a node without the master key is running. Secrets are not encrypted until it is 1.
CREATE TABLE data_key (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    is_active INTEGER NOT NULL
);

-- The data key, encrypted under a master key. There is more than one row only during a rotation.
CREATE TABLE wrapped_data_key (
    master_key TEXT PRIMARY KEY,
    wrapped BLOB NOT NULL,
    made INTEGER NOT NULL
) WITHOUT ROWID;
