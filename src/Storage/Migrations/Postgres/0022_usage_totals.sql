-- Running totals of each domain and tenant, so that quota checks and usage reports need not visit every account.
-- "scope" is the id of a domain, or the negative id of a tenant. The rows of month 0 count the users (without
-- postmasters) and the mail that they hold now. The rows of a month such as 202612 sum that month's traffic.
--
-- A total is the sum of its rows. Each connection adds its changes to rows of its own ("writer" is derived from its
-- process id), so commits for the same tenant never wait for each other. The sweeper merges them into writer 0.
-- Triggers do the counting, so the totals stay correct while nodes of the previous version still write.
CREATE TABLE usage_total (
    month integer NOT NULL,
    scope bigint NOT NULL,
    writer bigint NOT NULL,
    users bigint NOT NULL DEFAULT 0,
    messages bigint NOT NULL DEFAULT 0,
    octets bigint NOT NULL DEFAULT 0,
    received bigint NOT NULL DEFAULT 0,
    received_octets bigint NOT NULL DEFAULT 0,
    fetched bigint NOT NULL DEFAULT 0,
    fetched_octets bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (month, scope, writer)
) WITH (fillfactor = 50);

CREATE INDEX usage_total_unmerged ON usage_total (month, scope) WHERE writer <> 0;

-- The functions forbid sequential scans, because they keep the plans that were made while the tables were small.
CREATE FUNCTION add_mail_usage(mailboxes bigint[], counts bigint[], sizes bigint[]) RETURNS void LANGUAGE plpgsql
    SET enable_seqscan = off AS $$
BEGIN
    INSERT INTO usage_total AS u (month, scope, writer, messages, octets)
    SELECT 0, s.scope, pg_backend_pid(), sum(c.messages), sum(c.octets)
    FROM unnest(mailboxes, counts, sizes) AS c (mailbox, messages, octets),
        LATERAL (SELECT tenant, domain FROM account WHERE id = c.mailbox AND removed IS NULL LIMIT 1) a,
        LATERAL (VALUES (a.domain), (-a.tenant)) AS s (scope)
    GROUP BY s.scope
    ON CONFLICT (month, scope, writer)
    DO UPDATE SET messages = u.messages + EXCLUDED.messages, octets = u.octets + EXCLUDED.octets;
END
$$;

-- Triggers fire in the order of their names, so count_messages() has already locked the folders. That lock orders
-- this change and the removal or restore of the account.
CREATE FUNCTION usage_of_messages() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'INSERT' THEN
        PERFORM add_mail_usage(array_agg(mailbox), array_agg(messages), array_agg(octets))
        FROM (SELECT mailbox, count(*) AS messages, sum(octets)::bigint AS octets FROM new_rows GROUP BY mailbox) c
        HAVING count(*) > 0;
    ELSIF TG_OP = 'DELETE' THEN
        PERFORM add_mail_usage(array_agg(mailbox), array_agg(-messages), array_agg(-octets))
        FROM (SELECT mailbox, count(*) AS messages, sum(octets)::bigint AS octets FROM old_rows WHERE mailbox > 0
            GROUP BY mailbox) c
        HAVING count(*) > 0;
    ELSE
        PERFORM add_mail_usage(array_agg(mailbox), array_agg(messages), array_agg(octets))
        FROM (SELECT mailbox, sum(sign) AS messages, sum(sign * octets)::bigint AS octets
            FROM (SELECT mailbox, octets, 1 AS sign FROM new_rows UNION ALL SELECT mailbox, octets, -1 FROM old_rows) r
            WHERE mailbox > 0 GROUP BY mailbox HAVING sum(sign) <> 0) c
        HAVING count(*) > 0;
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_inserted_messages AFTER INSERT ON message REFERENCING NEW TABLE AS new_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_messages();

CREATE TRIGGER usage_of_deleted_messages AFTER DELETE ON message REFERENCING OLD TABLE AS old_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_messages();

CREATE TRIGGER usage_of_updated_messages AFTER UPDATE ON message
    REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows FOR EACH STATEMENT EXECUTE FUNCTION usage_of_messages();

-- Counts users that are added, and users that the previous version deletes without removing them first. Their
-- mailboxes are empty in both cases.
CREATE FUNCTION usage_of_users() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO usage_total AS u (month, scope, writer, users)
    SELECT 0, s.scope, pg_backend_pid(), CASE TG_OP WHEN 'INSERT' THEN count(*) ELSE -count(*) END
    FROM changed_rows a, LATERAL (VALUES (a.domain), (-a.tenant)) AS s (scope)
    WHERE a.removed IS NULL AND a.folded <> 'postmaster' GROUP BY s.scope
    ON CONFLICT (month, scope, writer) DO UPDATE SET users = u.users + EXCLUDED.users;
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_inserted_accounts AFTER INSERT ON account REFERENCING NEW TABLE AS changed_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_users();

CREATE TRIGGER usage_of_deleted_accounts AFTER DELETE ON account REFERENCING OLD TABLE AS changed_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_users();

-- Counts users that are removed or restored, with their mail.
CREATE FUNCTION usage_of_removed_users() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    c record;
BEGIN
    FOR c IN
        SELECT tenant, domain, sign, array_agg(id) AS ids, count(*) FILTER (WHERE folded <> 'postmaster') AS users
        FROM (SELECT id, tenant, domain, folded, sum(sign) AS sign
            FROM (SELECT id, tenant, domain, folded, 1 AS sign FROM new_rows WHERE removed IS NULL
                UNION ALL SELECT id, tenant, domain, folded, -1 FROM old_rows WHERE removed IS NULL) r
            GROUP BY id, tenant, domain, folded HAVING sum(sign) <> 0) a
        GROUP BY tenant, domain, sign
    LOOP
        -- A commit that is under way is waited for and then summed. A later one finds the account changed.
        PERFORM FROM folder WHERE mailbox = ANY (c.ids) ORDER BY mailbox, id FOR NO KEY UPDATE;
        PERFORM FROM mailbox WHERE id = ANY (c.ids) ORDER BY id FOR NO KEY UPDATE;
        INSERT INTO usage_total AS u (month, scope, writer, users, messages, octets)
        SELECT 0, s.scope, pg_backend_pid(), c.sign * c.users, c.sign * f.messages, c.sign * f.octets
        FROM (SELECT coalesce(sum(messages), 0) AS messages, coalesce(sum(octets), 0) AS octets FROM folder
            WHERE mailbox = ANY (c.ids)) f, (VALUES (c.domain), (-c.tenant)) AS s (scope)
        ON CONFLICT (month, scope, writer) DO UPDATE SET users = u.users + EXCLUDED.users,
            messages = u.messages + EXCLUDED.messages, octets = u.octets + EXCLUDED.octets;
    END LOOP;
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_updated_accounts AFTER UPDATE ON account REFERENCING OLD TABLE AS old_rows NEW TABLE AS new_rows
    FOR EACH STATEMENT EXECUTE FUNCTION usage_of_removed_users();

-- One transaction writes the traffic of many mailboxes, a statement for each. Updating one row that often would take
-- quadratic time, so a connection spreads them over 64 rows.
CREATE FUNCTION usage_of_traffic() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO usage_total AS u (month, scope, writer, received, received_octets, fetched, fetched_octets)
    SELECT NEW.month, s.scope, pg_backend_pid() * 64::bigint + NEW.mailbox % 64,
        NEW.received - coalesce(OLD.received, 0), NEW.received_octets - coalesce(OLD.received_octets, 0),
        NEW.fetched - coalesce(OLD.fetched, 0), NEW.fetched_octets - coalesce(OLD.fetched_octets, 0)
    FROM (VALUES (NEW.domain), (-NEW.tenant)) AS s (scope)
    ON CONFLICT (month, scope, writer) DO UPDATE SET received = u.received + EXCLUDED.received,
        received_octets = u.received_octets + EXCLUDED.received_octets, fetched = u.fetched + EXCLUDED.fetched,
        fetched_octets = u.fetched_octets + EXCLUDED.fetched_octets;
    RETURN NULL;
END
$$;

CREATE TRIGGER usage_of_traffic AFTER INSERT OR UPDATE ON traffic
    FOR EACH ROW WHEN (NEW.tenant > 0) EXECUTE FUNCTION usage_of_traffic();

-- Creating the triggers has locked their tables, so nothing changes between these sums and the commit.
INSERT INTO usage_total (month, scope, writer, users, messages, octets)
SELECT 0, s.scope, 0, count(*) FILTER (WHERE a.folded <> 'postmaster'), coalesce(sum(f.messages), 0),
    coalesce(sum(f.octets), 0)
FROM account a
    LEFT JOIN (SELECT mailbox, sum(messages) AS messages, sum(octets) AS octets FROM folder GROUP BY mailbox) f
        ON f.mailbox = a.id,
    LATERAL (VALUES (a.domain), (-a.tenant)) AS s (scope)
WHERE a.removed IS NULL GROUP BY s.scope;

INSERT INTO usage_total (month, scope, writer, received, received_octets, fetched, fetched_octets)
SELECT x.month, s.scope, 0, sum(x.received), sum(x.received_octets), sum(x.fetched), sum(x.fetched_octets)
FROM traffic x, LATERAL (VALUES (x.domain), (-x.tenant)) AS s (scope) WHERE x.tenant > 0 GROUP BY x.month, s.scope;
