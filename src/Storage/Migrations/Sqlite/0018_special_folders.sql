-- Mailboxes that were imported before their first IMAP login lack folders for some special uses (RFC 6154 §2). A folder with
-- a usual name gets the use; where there is none, one is added. Mailboxes with only INBOX get theirs when they are first needed.
CREATE TEMPORARY TABLE usual_name (name text PRIMARY KEY, special_use text NOT NULL);
INSERT INTO usual_name VALUES
    ('archive', '\Archive'), ('archives', '\Archive'), ('drafts', '\Drafts'), ('draft', '\Drafts'),
    ('junk', '\Junk'), ('spam', '\Junk'), ('junk e-mail', '\Junk'), ('junk email', '\Junk'),
    ('sent', '\Sent'), ('sent items', '\Sent'), ('sent messages', '\Sent'), ('sent-mail', '\Sent'),
    ('trash', '\Trash'), ('deleted items', '\Trash'), ('deleted messages', '\Trash');

CREATE TEMPORARY TABLE missing_use AS
SELECT m.id AS mailbox, u.column1 AS place, u.column2 AS name, u.column3 AS special_use
FROM mailbox m CROSS JOIN (VALUES
    (0, 'Archive', '\Archive'), (1, 'Drafts', '\Drafts'), (2, 'Junk', '\Junk'), (3, 'Sent', '\Sent'), (4, 'Trash', '\Trash')) AS u
WHERE m.next_folder > 2
    AND NOT EXISTS (SELECT 1 FROM folder f WHERE f.mailbox = m.id AND lower(f.special_use) = lower(u.column3));

UPDATE folder SET special_use = named.special_use
FROM (SELECT w.mailbox, w.special_use, min(f.id) AS id
    FROM missing_use w JOIN folder f ON f.mailbox = w.mailbox AND f.special_use IS NULL
    JOIN usual_name n ON n.name = lower(f.name) AND n.special_use = w.special_use
    GROUP BY w.mailbox, w.special_use) AS named
WHERE folder.mailbox = named.mailbox AND folder.id = named.id;

-- UIDVALIDITY is the time in seconds, as for every folder but INBOX, and above all that the mailbox has given.
INSERT INTO folder (mailbox, id, name, uidvalidity, highest_modseq, special_use)
SELECT m.id, m.next_folder + w.place, w.name, max(m.next_uidvalidity, CAST(strftime('%s', 'now') AS INTEGER)) + w.place, m.modseq, w.special_use
FROM missing_use w JOIN mailbox m ON m.id = w.mailbox
WHERE NOT EXISTS (SELECT 1 FROM folder f WHERE f.mailbox = m.id AND (f.special_use = w.special_use OR f.name = w.name));

INSERT INTO subscription (mailbox, name)
SELECT f.mailbox, f.name FROM mailbox m JOIN folder f ON f.mailbox = m.id WHERE f.id >= m.next_folder
ON CONFLICT DO NOTHING;

UPDATE mailbox SET next_folder = added.last_id + 1, next_uidvalidity = added.last_uidvalidity + 1
FROM (SELECT f.mailbox, max(f.id) AS last_id, max(f.uidvalidity) AS last_uidvalidity
    FROM mailbox m JOIN folder f ON f.mailbox = m.id WHERE f.id >= m.next_folder GROUP BY f.mailbox) AS added
WHERE mailbox.id = added.mailbox;

DROP TABLE missing_use;
DROP TABLE usual_name;
