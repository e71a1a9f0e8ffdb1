-- The data key encrypts the secrets in this store. The table has one row, or none if no master key was ever set.
-- "is_active" is 0 while a node without the master key is running. Secrets are not encrypted until it is 1.
CREATE TABLE data_key (
    id bigint PRIMARY KEY CHECK (id = 1),
    is_active bigint NOT NULL
);

-- The data key, encrypted under a master key. There is more than one row only during a rotation.
CREATE TABLE wrapped_data_key (
    master_key text COLLATE "C" PRIMARY KEY,
    wrapped bytea NOT NULL,
    made bigint NOT NULL
);

-- The incarnations of the nodes that have the master key. The rows are deleted when the data key becomes active.
CREATE TABLE master_key_holder (
    incarnation bigint PRIMARY KEY
);
