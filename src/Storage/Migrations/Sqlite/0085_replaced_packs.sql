-- The places that bodies had in the pack "id" before they were copied into the pack "successor" (decision 101).
-- "places" has 16 bytes for each body from "first_body" to "last_body". It holds no key.
CREATE TABLE replaced_pack (
    id INTEGER NOT NULL,
    successor INTEGER NOT NULL,
    packed_for INTEGER NOT NULL,
    name TEXT NOT NULL,
    octets INTEGER NOT NULL,
    first_body INTEGER NOT NULL,
    last_body INTEGER NOT NULL,
    since INTEGER NOT NULL,
    places BLOB NOT NULL,
    PRIMARY KEY (id, successor)
);

CREATE INDEX replaced_pack_bodies ON replaced_pack (packed_for, last_body);

CREATE INDEX replaced_pack_since ON replaced_pack (since);
