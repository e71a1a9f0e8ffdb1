-- The keywords of a mailbox beyond the 63 that fit into message.keywords. Their ids start at 63. Earlier versions read
-- neither the table nor the column, so they can keep running during a rolling upgrade.
CREATE TABLE more_keyword (
    mailbox INTEGER NOT NULL,
    id INTEGER NOT NULL,
    name TEXT NOT NULL,
    PRIMARY KEY (mailbox, id)
) WITHOUT ROWID;

-- A bit string in hex digits, without trailing zeros. Its first bit is keyword 63. Null if the message has none.
ALTER TABLE message ADD COLUMN more_keywords TEXT;
