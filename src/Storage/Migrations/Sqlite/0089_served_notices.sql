-- The messages in whose place a client has received the notice of a lost message (decision 102). A row keeps its body
-- from being deleted, and describes the message, so that it can return after a client has deleted the notice.
--   newest           the highest number of any message with this body when the notice was served; higher ones are copies
--   other_mailboxes  the other mailboxes that had this body then, separated by spaces; NULL if there were too many
--   deleted          when the message and its copies were found to be gone, in Unix milliseconds
--   postponed        the job leaves the row alone until then
CREATE TABLE served_notice (
    mailbox INTEGER NOT NULL,
    number INTEGER NOT NULL,
    body INTEGER NOT NULL,
    newest INTEGER NOT NULL,
    other_mailboxes TEXT,
    deleted INTEGER,
    postponed INTEGER NOT NULL DEFAULT 0,
    folder INTEGER NOT NULL,
    folder_name TEXT,
    special_use TEXT,
    flags INTEGER NOT NULL,
    keywords TEXT NOT NULL,
    internal_date INTEGER NOT NULL,
    octets INTEGER NOT NULL,
    wire_octets INTEGER NOT NULL,
    traits INTEGER NOT NULL,
    PRIMARY KEY (mailbox, number)
) STRICT, WITHOUT ROWID;

CREATE INDEX served_notice_body ON served_notice (body);
