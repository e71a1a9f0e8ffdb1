-- The keywords of a mailbox beyond the 63 that fit into message.keywords. Their ids start at 63. Earlier versions read
-- neither the table nor the column, so they can keep running during a rolling upgrade.
CREATE TABLE more_keyword (
    mailbox bigint NOT NULL,
    id integer NOT NULL,
    name text COLLATE "C" NOT NULL,
    PRIMARY KEY (mailbox, id)
);

-- A bit string in hex digits, without trailing zeros. Its first bit is keyword 63. Null if the message has none.
ALTER TABLE message ADD COLUMN more_keywords text;
