-- The places that bodies had in the pack "id" before they were copied into the pack "successor" (decision 101).
-- "places" has 16 bytes for each body from "first_body" to "last_body". It holds no key.
CREATE TABLE replaced_pack (
    id bigint NOT NULL,
    successor bigint NOT NULL,
    packed_for bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    octets bigint NOT NULL,
    first_body bigint NOT NULL,
    last_body bigint NOT NULL,
    since bigint NOT NULL,
    places bytea NOT NULL,
    PRIMARY KEY (id, successor)
);

CREATE INDEX replaced_pack_bodies ON replaced_pack (packed_for, last_body);

CREATE INDEX replaced_pack_since ON replaced_pack (since);
