-- The ASCII names that a domain had before it was renamed, and when. A row counts only while the domain belongs to the
-- tenant in "owner", because version 0.6.0 moves a domain without deleting these rows.
CREATE TABLE former_name (
    domain INTEGER NOT NULL,
    name TEXT NOT NULL,
    since INTEGER NOT NULL,
    ended INTEGER NOT NULL,
    owner INTEGER NOT NULL,
    PRIMARY KEY (domain, name, since)
) STRICT, WITHOUT ROWID;
