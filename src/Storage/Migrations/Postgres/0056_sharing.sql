-- A shared mailbox has no login of its own. A master user may open the other mailboxes of its tenant.
ALTER TABLE account ADD COLUMN is_shared integer NOT NULL DEFAULT 0;
ALTER TABLE account ADD COLUMN is_master integer NOT NULL DEFAULT 0;

-- Mail that members send as a shared mailbox is copied to its Sent folder.
ALTER TABLE account ADD COLUMN copies_sent integer NOT NULL DEFAULT 0;

-- The id is random. See GroupWriters for "writers". A group from a directory has the id of its entry.
CREATE TABLE user_group (
    id bigint PRIMARY KEY,
    tenant bigint NOT NULL,
    name text NOT NULL,
    folded text COLLATE "C" NOT NULL,
    writers integer NOT NULL DEFAULT 0,
    directory_key text,
    UNIQUE (tenant, folded)
);

-- Marks an alias as the address of a group. Only an alias that a directory has made has rows in alias_target.
CREATE TABLE group_address (
    domain bigint NOT NULL,
    folded text COLLATE "C" NOT NULL,
    local_part text NOT NULL,
    user_group bigint NOT NULL,
    has_targets integer NOT NULL DEFAULT 0,
    PRIMARY KEY (domain, folded)
);
CREATE INDEX group_address_by_group ON group_address (user_group);

CREATE TABLE group_member (
    account bigint NOT NULL,
    user_group bigint NOT NULL,
    PRIMARY KEY (account, user_group)
);
CREATE INDEX group_member_by_group ON group_member (user_group, account);

-- The rights of a grantee on a mailbox or a part of it. See ShareKind, Grantee and AccessRights for the numbers. The
-- part has a name, not an id, because an import and a restore write these rows before the folders and collections.
CREATE TABLE share (
    mailbox bigint NOT NULL,
    kind integer NOT NULL,
    name text COLLATE "C" NOT NULL,
    grantee bigint NOT NULL,
    rights integer NOT NULL,
    PRIMARY KEY (mailbox, kind, name, grantee)
);
CREATE INDEX share_by_grantee ON share (grantee, mailbox, kind, name);

-- A reader is subscribed to every shared folder that has no row here.
CREATE TABLE unsubscribed_share (
    account bigint NOT NULL,
    mailbox bigint NOT NULL,
    folder integer NOT NULL,
    PRIMARY KEY (account, mailbox, folder)
);
CREATE INDEX unsubscribed_share_by_folder ON unsubscribed_share (mailbox, folder);

CREATE FUNCTION delete_group() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM group_member WHERE user_group = OLD.id;
    DELETE FROM share WHERE grantee = -2 * OLD.id;
    DELETE FROM alias_target
        WHERE (domain, folded) IN (SELECT a.domain, a.folded FROM group_address a WHERE a.user_group = OLD.id);
    DELETE FROM alias
        WHERE (domain, folded) IN (SELECT a.domain, a.folded FROM group_address a WHERE a.user_group = OLD.id);
    DELETE FROM group_address WHERE user_group = OLD.id;
    RETURN NULL;
END $$;
CREATE TRIGGER delete_group AFTER DELETE ON user_group FOR EACH ROW EXECUTE FUNCTION delete_group();

CREATE FUNCTION delete_group_address() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM group_address WHERE domain = OLD.domain AND folded = OLD.folded;
    RETURN NULL;
END $$;
CREATE TRIGGER delete_group_address AFTER DELETE ON alias FOR EACH ROW EXECUTE FUNCTION delete_group_address();

CREATE FUNCTION rename_shares() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM share WHERE mailbox = NEW.mailbox AND kind = 2 AND name = NEW.name;
    UPDATE share SET name = NEW.name WHERE mailbox = OLD.mailbox AND kind = 2 AND name = OLD.name;
    RETURN NULL;
END $$;
CREATE TRIGGER rename_shares AFTER UPDATE OF name ON folder
    FOR EACH ROW WHEN (NEW.name <> OLD.name) EXECUTE FUNCTION rename_shares();

CREATE FUNCTION delete_shares() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM share WHERE mailbox = OLD.mailbox AND kind = 2 AND name = OLD.name;
    DELETE FROM unsubscribed_share WHERE mailbox = OLD.mailbox AND folder = OLD.id;
    RETURN NULL;
END $$;
CREATE TRIGGER delete_shares AFTER DELETE ON folder FOR EACH ROW EXECUTE FUNCTION delete_shares();

-- A reader's own settings for a shared calendar or address book. "properties" is a JSON object, or empty.
CREATE TABLE collection_view (
    account bigint NOT NULL,
    mailbox bigint NOT NULL,
    collection bigint NOT NULL,
    is_hidden bigint NOT NULL,
    properties text COLLATE "C" NOT NULL,
    PRIMARY KEY (account, mailbox, collection)
);
CREATE INDEX collection_view_by_collection ON collection_view (mailbox, collection);

-- Calendars and address books are the kinds 1 and 2 of a collection, and the kinds 3 and 4 of a grant.
CREATE FUNCTION rename_collection_shares() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM share WHERE mailbox = NEW.mailbox AND kind = NEW.kind + 2 AND name = NEW.name;
    UPDATE share SET name = NEW.name WHERE mailbox = OLD.mailbox AND kind = OLD.kind + 2 AND name = OLD.name;
    RETURN NULL;
END $$;
CREATE TRIGGER rename_collection_shares AFTER UPDATE OF name ON collection
    FOR EACH ROW WHEN (NEW.name <> OLD.name) EXECUTE FUNCTION rename_collection_shares();

CREATE FUNCTION delete_collection_shares() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM share WHERE mailbox = OLD.mailbox AND kind = OLD.kind + 2 AND name = OLD.name;
    DELETE FROM collection_view WHERE mailbox = OLD.mailbox AND collection = OLD.id;
    RETURN NULL;
END $$;
CREATE TRIGGER delete_collection_shares AFTER DELETE ON collection
    FOR EACH ROW WHEN (OLD.kind IN (1, 2)) EXECUTE FUNCTION delete_collection_shares();

-- The address book of a tenant's users is on for new tenants only.
ALTER TABLE tenant ADD COLUMN address_book integer NOT NULL DEFAULT 0;
ALTER TABLE tenant ALTER COLUMN address_book SET DEFAULT 1;

-- The last changes of that address book; see BookChange. A tenant has rows exactly while the book is on. Changes of the
-- directory run one at a time, so the versions are committed in order.
CREATE TABLE tenant_book_change (
    tenant bigint NOT NULL,
    version bigint NOT NULL,
    entry bigint NOT NULL,
    stamp bigint NOT NULL DEFAULT floor(random() * 1e12),
    PRIMARY KEY (tenant, version)
);

CREATE FUNCTION restart_tenant_book() RETURNS trigger LANGUAGE plpgsql SET enable_seqscan = off SET jit = off AS $$
DECLARE
    tenants bigint[];
BEGIN
    IF TG_TABLE_NAME = 'tenant' THEN
        tenants := ARRAY[NEW.id];
    ELSE
        tenants := ARRAY[OLD.tenant, NEW.tenant];
    END IF;
    DELETE FROM tenant_book_change WHERE tenant = ANY (tenants);
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT id, 1, 0 FROM tenant WHERE id = ANY (tenants) AND address_book <> 0;
    RETURN NULL;
END $$;
CREATE TRIGGER book_of_inserted_tenant AFTER INSERT ON tenant FOR EACH ROW EXECUTE FUNCTION restart_tenant_book();
CREATE TRIGGER book_of_updated_tenant AFTER UPDATE OF address_book ON tenant
    FOR EACH ROW WHEN (NEW.address_book <> OLD.address_book) EXECUTE FUNCTION restart_tenant_book();
CREATE TRIGGER book_of_updated_domain AFTER UPDATE OF name, tenant ON domain
    FOR EACH ROW WHEN (NEW.name <> OLD.name OR NEW.tenant <> OLD.tenant) EXECUTE FUNCTION restart_tenant_book();

CREATE FUNCTION add_tenant_book_change(owner bigint, changed bigint) RETURNS void LANGUAGE plpgsql STRICT
SET enable_seqscan = off SET enable_sort = off SET jit = off AS $$
DECLARE
    newest bigint;
BEGIN
    SELECT version INTO newest FROM tenant_book_change WHERE tenant = owner ORDER BY version DESC LIMIT 1;
    IF FOUND THEN
        INSERT INTO tenant_book_change (tenant, version, entry) VALUES (owner, newest + 1, changed);
        DELETE FROM tenant_book_change WHERE tenant = owner AND version = newest - 5000;
    END IF;
END $$;

CREATE FUNCTION log_tenant_book() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_TABLE_NAME = 'group_address' THEN
        PERFORM add_tenant_book_change(g.tenant, -g.id) FROM user_group g
        WHERE g.id IN (OLD.user_group, NEW.user_group);
    ELSE
        PERFORM add_tenant_book_change(
            t, CASE WHEN TG_TABLE_NAME = 'account' THEN 1 ELSE -1 END * coalesce(NEW.id, OLD.id))
        FROM unnest(ARRAY[OLD.tenant, nullif(NEW.tenant, OLD.tenant)]) t;
    END IF;
    RETURN NULL;
END $$;
CREATE TRIGGER book_of_account AFTER INSERT OR DELETE ON account FOR EACH ROW EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_updated_account AFTER UPDATE OF tenant, domain, local_part, display_name, suspended ON account
    FOR EACH ROW WHEN ((NEW.tenant, NEW.domain, NEW.local_part, NEW.display_name, NEW.suspended)
        IS DISTINCT FROM (OLD.tenant, OLD.domain, OLD.local_part, OLD.display_name, OLD.suspended))
    EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_group AFTER INSERT OR DELETE ON user_group FOR EACH ROW EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_updated_group AFTER UPDATE OF tenant, name ON user_group
    FOR EACH ROW WHEN ((NEW.tenant, NEW.name) <> (OLD.tenant, OLD.name)) EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_address AFTER INSERT OR DELETE ON group_address
    FOR EACH ROW EXECUTE FUNCTION log_tenant_book();
CREATE TRIGGER book_of_updated_address AFTER UPDATE ON group_address
    FOR EACH ROW WHEN ((NEW.domain, NEW.local_part, NEW.user_group) <> (OLD.domain, OLD.local_part, OLD.user_group))
    EXECUTE FUNCTION log_tenant_book();
