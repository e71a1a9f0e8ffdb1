-- One row for each domain to which a user has sent a message. "message" is the hash of the Message-ID, "domain_hash"
-- that of the recipients' domain, and "sender" that of the envelope sender. Each remote address that a user has written
-- to has a row too, with its hash in "message" and 0 in "domain_hash".
CREATE TABLE sent_message (
    mailbox INTEGER NOT NULL,
    message INTEGER NOT NULL,
    domain_hash INTEGER NOT NULL,
    sender INTEGER NOT NULL,
    at INTEGER NOT NULL,
    PRIMARY KEY (mailbox, message, domain_hash)
) WITHOUT ROWID;

CREATE INDEX sent_message_by_sender ON sent_message (sender, message);
CREATE INDEX sent_message_by_age ON sent_message (at);

-- The copies from a proved sender that the classifier has not filed. The hashes are a JunkSender, and the
-- sender 0 has the sum of its domain. A period has 30 days, and counts from 1970.
CREATE TABLE sender_volume (
    domain_hash INTEGER NOT NULL,
    sender INTEGER NOT NULL,
    period INTEGER NOT NULL,
    copies INTEGER NOT NULL,
    PRIMARY KEY (domain_hash, sender, period)
) WITHOUT ROWID;

CREATE INDEX sender_volume_by_age ON sender_volume (period);
