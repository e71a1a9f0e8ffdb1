-- The messages in whose place a client has received the notice of a lost message (decision 102). A row keeps its body
-- from being deleted, and describes the message, so that it can return after a client has deleted the notice.
--   newest           the highest number of any message with this body when the notice was served; higher ones are copies
--   other_mailboxes  the other mailboxes that had this body then, separated by spaces; NULL if there were too many
--   deleted          when the message and its copies were found to be gone, in Unix milliseconds
--   postponed        the job leaves the row alone until then
CREATE TABLE served_notice (
    mailbox bigint NOT NULL,
    number bigint NOT NULL,
    body bigint NOT NULL,
    newest bigint NOT NULL,
    other_mailboxes text,
    deleted bigint,
    postponed bigint NOT NULL DEFAULT 0,
    folder bigint NOT NULL,
    folder_name text,
    special_use text,
    flags bigint NOT NULL,
    keywords text NOT NULL,
    internal_date bigint NOT NULL,
    octets bigint NOT NULL,
    wire_octets bigint NOT NULL,
    traits bigint NOT NULL,
    PRIMARY KEY (mailbox, number)
);

CREATE INDEX served_notice_body ON served_notice (body);
