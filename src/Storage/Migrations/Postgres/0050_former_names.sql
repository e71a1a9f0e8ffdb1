-- The ASCII names that a domain had before it was renamed, and when. A row counts only while the domain belongs to the
-- tenant in "owner", because version 0.6.0 moves a domain without deleting these rows.
CREATE TABLE former_name (
    domain bigint NOT NULL,
    name text COLLATE "C" NOT NULL,
    since bigint NOT NULL,
    ended bigint NOT NULL,
    owner bigint NOT NULL,
    PRIMARY KEY (domain, name, since)
);
