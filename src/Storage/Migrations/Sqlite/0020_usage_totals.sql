-- Running totals of each domain and tenant, so that quota checks and usage reports need not visit every account.
-- "scope" is the id of a domain, or the negative id of a tenant. The row of month 0 counts the users (without
-- postmasters) and the mail that they hold now. The row of a month such as 202612 sums that month's traffic.
CREATE TABLE usage_total (
    month INTEGER NOT NULL,
    scope INTEGER NOT NULL,
    users INTEGER NOT NULL DEFAULT 0,
    messages INTEGER NOT NULL DEFAULT 0,
    octets INTEGER NOT NULL DEFAULT 0,
    received INTEGER NOT NULL DEFAULT 0,
    received_octets INTEGER NOT NULL DEFAULT 0,
    fetched INTEGER NOT NULL DEFAULT 0,
    fetched_octets INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (month, scope)
) WITHOUT ROWID;

INSERT INTO usage_total (month, scope) SELECT 0, id FROM domain UNION ALL SELECT 0, -id FROM tenant;

WITH held AS (
    SELECT a.tenant, a.domain, a.folded <> 'postmaster' AS users, coalesce(sum(f.messages), 0) AS messages,
        coalesce(sum(f.octets), 0) AS octets
    FROM account a LEFT JOIN folder f ON f.mailbox = a.id WHERE a.removed IS NULL GROUP BY a.id)
INSERT OR REPLACE INTO usage_total (month, scope, users, messages, octets)
SELECT 0, domain, sum(users), sum(messages), sum(octets) FROM held GROUP BY domain
UNION ALL SELECT 0, -tenant, sum(users), sum(messages), sum(octets) FROM held GROUP BY tenant;

INSERT INTO usage_total (month, scope, received, received_octets, fetched, fetched_octets)
SELECT month, domain, sum(received), sum(received_octets), sum(fetched), sum(fetched_octets)
FROM traffic WHERE tenant > 0 GROUP BY month, domain
UNION ALL SELECT month, -tenant, sum(received), sum(received_octets), sum(fetched), sum(fetched_octets)
FROM traffic WHERE tenant > 0 GROUP BY month, tenant;

CREATE TRIGGER usage_of_inserted_tenant AFTER INSERT ON tenant BEGIN
    INSERT INTO usage_total (month, scope) VALUES (0, -NEW.id);
END;

CREATE TRIGGER usage_of_deleted_tenant AFTER DELETE ON tenant BEGIN
    DELETE FROM usage_total WHERE month = 0 AND scope = -OLD.id;
END;

CREATE TRIGGER usage_of_inserted_domain AFTER INSERT ON domain BEGIN
    INSERT INTO usage_total (month, scope) VALUES (0, NEW.id);
END;

CREATE TRIGGER usage_of_deleted_domain AFTER DELETE ON domain BEGIN
    DELETE FROM usage_total WHERE month = 0 AND scope = OLD.id;
END;

CREATE TRIGGER usage_of_inserted_account AFTER INSERT ON account WHEN NEW.folded <> 'postmaster' BEGIN
    UPDATE usage_total SET users = users + 1 WHERE month = 0 AND scope IN (NEW.domain, -NEW.tenant);
END;

-- An account is always removed before it is deleted.
CREATE TRIGGER usage_of_removed_account AFTER UPDATE OF removed ON account
WHEN OLD.removed IS NULL AND NEW.removed IS NOT NULL BEGIN
    UPDATE usage_total SET users = users - (OLD.folded <> 'postmaster'),
        messages = messages - (SELECT coalesce(sum(f.messages), 0) FROM folder f WHERE f.mailbox = OLD.id),
        octets = octets - (SELECT coalesce(sum(f.octets), 0) FROM folder f WHERE f.mailbox = OLD.id)
    WHERE month = 0 AND scope IN (OLD.domain, -OLD.tenant);
END;

CREATE TRIGGER usage_of_restored_account AFTER UPDATE OF removed ON account
WHEN OLD.removed IS NOT NULL AND NEW.removed IS NULL BEGIN
    UPDATE usage_total SET users = users + (NEW.folded <> 'postmaster'),
        messages = messages + (SELECT coalesce(sum(f.messages), 0) FROM folder f WHERE f.mailbox = NEW.id),
        octets = octets + (SELECT coalesce(sum(f.octets), 0) FROM folder f WHERE f.mailbox = NEW.id)
    WHERE month = 0 AND scope IN (NEW.domain, -NEW.tenant);
END;

-- These run for every message, so they use two lookups by key: IN would build a temporary table each time.
CREATE TRIGGER usage_of_inserted_message AFTER INSERT ON message BEGIN
    UPDATE usage_total SET messages = messages + 1, octets = octets + NEW.octets
    WHERE month = 0 AND scope = (SELECT domain FROM account WHERE id = NEW.mailbox AND removed IS NULL);
    UPDATE usage_total SET messages = messages + 1, octets = octets + NEW.octets
    WHERE month = 0 AND scope = (SELECT -tenant FROM account WHERE id = NEW.mailbox AND removed IS NULL);
END;

CREATE TRIGGER usage_of_deleted_message AFTER DELETE ON message WHEN OLD.mailbox > 0 BEGIN
    UPDATE usage_total SET messages = messages - 1, octets = octets - OLD.octets
    WHERE month = 0 AND scope = (SELECT domain FROM account WHERE id = OLD.mailbox AND removed IS NULL);
    UPDATE usage_total SET messages = messages - 1, octets = octets - OLD.octets
    WHERE month = 0 AND scope = (SELECT -tenant FROM account WHERE id = OLD.mailbox AND removed IS NULL);
END;

-- A removed message has the negative id of its mailbox.
CREATE TRIGGER usage_of_removed_message AFTER UPDATE OF mailbox ON message WHEN NEW.mailbox = -OLD.mailbox BEGIN
    UPDATE usage_total SET messages = messages + sign(NEW.mailbox), octets = octets + sign(NEW.mailbox) * NEW.octets
    WHERE month = 0 AND scope = (SELECT domain FROM account WHERE id = abs(NEW.mailbox) AND removed IS NULL);
    UPDATE usage_total SET messages = messages + sign(NEW.mailbox), octets = octets + sign(NEW.mailbox) * NEW.octets
    WHERE month = 0 AND scope = (SELECT -tenant FROM account WHERE id = abs(NEW.mailbox) AND removed IS NULL);
END;

CREATE TRIGGER usage_of_inserted_traffic AFTER INSERT ON traffic WHEN NEW.tenant > 0 BEGIN
    INSERT INTO usage_total (month, scope) VALUES (NEW.month, NEW.domain), (NEW.month, -NEW.tenant)
    ON CONFLICT DO NOTHING;
    UPDATE usage_total SET received = received + NEW.received, received_octets = received_octets + NEW.received_octets,
        fetched = fetched + NEW.fetched, fetched_octets = fetched_octets + NEW.fetched_octets
    WHERE month = NEW.month AND scope IN (NEW.domain, -NEW.tenant);
END;

CREATE TRIGGER usage_of_updated_traffic AFTER UPDATE ON traffic WHEN NEW.tenant > 0 BEGIN
    UPDATE usage_total SET received = received + NEW.received - OLD.received,
        received_octets = received_octets + NEW.received_octets - OLD.received_octets,
        fetched = fetched + NEW.fetched - OLD.fetched,
        fetched_octets = fetched_octets + NEW.fetched_octets - OLD.fetched_octets
    WHERE month = NEW.month AND scope IN (NEW.domain, -NEW.tenant);
END;
