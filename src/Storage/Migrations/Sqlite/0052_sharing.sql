-- A shared mailbox has no login of its own. A master user may open the other mailboxes of its tenant.
ALTER TABLE account ADD COLUMN is_shared INTEGER NOT NULL DEFAULT 0;
ALTER TABLE account ADD COLUMN is_master INTEGER NOT NULL DEFAULT 0;

-- Mail that members send as a shared mailbox is copied to its Sent folder.
ALTER TABLE account ADD COLUMN copies_sent INTEGER NOT NULL DEFAULT 0;

-- The id is random. See GroupWriters for "writers". A group from a directory has the id of its entry.
CREATE TABLE user_group (
    id INTEGER PRIMARY KEY,
    tenant INTEGER NOT NULL,
    name TEXT NOT NULL,
    folded TEXT NOT NULL,
    writers INTEGER NOT NULL DEFAULT 0,
    directory_key TEXT,
    UNIQUE (tenant, folded)
) STRICT;

-- Marks an alias as the address of a group. Only an alias that a directory has made has rows in alias_target.
CREATE TABLE group_address (
    domain INTEGER NOT NULL,
    folded TEXT NOT NULL,
    local_part TEXT NOT NULL,
    user_group INTEGER NOT NULL,
    has_targets INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (domain, folded)
) STRICT, WITHOUT ROWID;
CREATE INDEX group_address_by_group ON group_address (user_group);

CREATE TABLE group_member (
    account INTEGER NOT NULL,
    user_group INTEGER NOT NULL,
    PRIMARY KEY (account, user_group)
) STRICT, WITHOUT ROWID;
CREATE INDEX group_member_by_group ON group_member (user_group, account);

-- The rights of a grantee on a mailbox or a part of it. See ShareKind, Grantee and AccessRights for the numbers. The
-- part has a name, not an id, because an import and a restore write these rows before the folders and collections.
CREATE TABLE share (
    mailbox INTEGER NOT NULL,
    kind INTEGER NOT NULL,
    name TEXT NOT NULL,
    grantee INTEGER NOT NULL,
    rights INTEGER NOT NULL,
    PRIMARY KEY (mailbox, kind, name, grantee)
) STRICT, WITHOUT ROWID;
CREATE INDEX share_by_grantee ON share (grantee, mailbox, kind, name);

-- A reader is subscribed to every shared folder that has no row here.
CREATE TABLE unsubscribed_share (
    account INTEGER NOT NULL,
    mailbox INTEGER NOT NULL,
    folder INTEGER NOT NULL,
    PRIMARY KEY (account, mailbox, folder)
) STRICT, WITHOUT ROWID;
CREATE INDEX unsubscribed_share_by_folder ON unsubscribed_share (mailbox, folder);

CREATE TRIGGER delete_group AFTER DELETE ON user_group BEGIN
    DELETE FROM group_member WHERE user_group = OLD.id;
    DELETE FROM share WHERE grantee = -2 * OLD.id;
    DELETE FROM alias_target
        WHERE (domain, folded) IN (SELECT a.domain, a.folded FROM group_address a WHERE a.user_group = OLD.id);
    DELETE FROM alias
        WHERE (domain, folded) IN (SELECT a.domain, a.folded FROM group_address a WHERE a.user_group = OLD.id);
    DELETE FROM group_address WHERE user_group = OLD.id;
END;

CREATE TRIGGER delete_group_address AFTER DELETE ON alias BEGIN
    DELETE FROM group_address WHERE domain = OLD.domain AND folded = OLD.folded;
END;

CREATE TRIGGER rename_shares AFTER UPDATE OF name ON folder WHEN NEW.name <> OLD.name BEGIN
    DELETE FROM share WHERE mailbox = NEW.mailbox AND kind = 2 AND name = NEW.name;
    UPDATE share SET name = NEW.name WHERE mailbox = OLD.mailbox AND kind = 2 AND name = OLD.name;
END;

CREATE TRIGGER delete_shares AFTER DELETE ON folder BEGIN
    DELETE FROM share WHERE mailbox = OLD.mailbox AND kind = 2 AND name = OLD.name;
    DELETE FROM unsubscribed_share WHERE mailbox = OLD.mailbox AND folder = OLD.id;
END;

-- A reader's own settings for a shared calendar or address book. "properties" is a JSON object, or empty.
CREATE TABLE collection_view (
    account INTEGER NOT NULL,
    mailbox INTEGER NOT NULL,
    collection INTEGER NOT NULL,
    is_hidden INTEGER NOT NULL,
    properties TEXT NOT NULL,
    PRIMARY KEY (account, mailbox, collection)
) STRICT, WITHOUT ROWID;
CREATE INDEX collection_view_by_collection ON collection_view (mailbox, collection);

-- Calendars and address books are the kinds 1 and 2 of a collection, and the kinds 3 and 4 of a grant.
CREATE TRIGGER rename_collection_shares AFTER UPDATE OF name ON collection WHEN NEW.name <> OLD.name BEGIN
    DELETE FROM share WHERE mailbox = NEW.mailbox AND kind = NEW.kind + 2 AND name = NEW.name;
    UPDATE share SET name = NEW.name WHERE mailbox = OLD.mailbox AND kind = OLD.kind + 2 AND name = OLD.name;
END;

CREATE TRIGGER delete_collection_shares AFTER DELETE ON collection WHEN OLD.kind IN (1, 2) BEGIN
    DELETE FROM share WHERE mailbox = OLD.mailbox AND kind = OLD.kind + 2 AND name = OLD.name;
    DELETE FROM collection_view WHERE mailbox = OLD.mailbox AND collection = OLD.id;
END;

-- The address book of a tenant's users is on for new tenants only.
ALTER TABLE tenant ADD COLUMN address_book INTEGER NOT NULL DEFAULT 1;
UPDATE tenant SET address_book = 0;

-- The last changes of that address book; see BookChange. A tenant has rows exactly while the book is on.
CREATE TABLE tenant_book_change (
    tenant INTEGER NOT NULL,
    version INTEGER NOT NULL,
    entry INTEGER NOT NULL,
    stamp INTEGER NOT NULL DEFAULT (abs(random() % 1000000000000)),
    PRIMARY KEY (tenant, version)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER trim_tenant_book AFTER INSERT ON tenant_book_change BEGIN
    DELETE FROM tenant_book_change WHERE tenant = NEW.tenant AND version = NEW.version - 5001;
END;

CREATE TRIGGER book_of_inserted_tenant AFTER INSERT ON tenant WHEN NEW.address_book <> 0 BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry) VALUES (NEW.id, 1, 0);
END;

CREATE TRIGGER book_of_updated_tenant AFTER UPDATE OF address_book ON tenant
WHEN NEW.address_book <> OLD.address_book BEGIN
    DELETE FROM tenant_book_change WHERE tenant = NEW.id;
    INSERT INTO tenant_book_change (tenant, version, entry) SELECT NEW.id, 1, 0 WHERE NEW.address_book <> 0;
END;

CREATE TRIGGER book_of_updated_domain AFTER UPDATE OF name, tenant ON domain
WHEN NEW.name <> OLD.name OR NEW.tenant <> OLD.tenant BEGIN
    DELETE FROM tenant_book_change WHERE tenant IN (OLD.tenant, NEW.tenant);
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT id, 1, 0 FROM tenant WHERE id IN (OLD.tenant, NEW.tenant) AND address_book <> 0;
END;

CREATE TRIGGER book_of_inserted_account AFTER INSERT ON account BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_deleted_account AFTER DELETE ON account BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, OLD.id FROM tenant_book_change WHERE tenant = OLD.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_updated_account AFTER UPDATE OF tenant, domain, local_part, display_name, suspended ON account
WHEN (NEW.tenant, NEW.domain, NEW.local_part, NEW.display_name, NEW.suspended)
    IS NOT (OLD.tenant, OLD.domain, OLD.local_part, OLD.display_name, OLD.suspended) BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, OLD.id FROM tenant_book_change WHERE tenant = OLD.tenant
    ORDER BY version DESC LIMIT 1;
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant AND tenant <> OLD.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_inserted_group AFTER INSERT ON user_group BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_deleted_group AFTER DELETE ON user_group BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -OLD.id FROM tenant_book_change WHERE tenant = OLD.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_updated_group AFTER UPDATE OF tenant, name ON user_group
WHEN (NEW.tenant, NEW.name)
    IS NOT (OLD.tenant, OLD.name) BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -OLD.id FROM tenant_book_change WHERE tenant = OLD.tenant
    ORDER BY version DESC LIMIT 1;
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant AND tenant <> OLD.tenant
    ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_inserted_address AFTER INSERT ON group_address BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -NEW.user_group FROM tenant_book_change
    WHERE tenant = (SELECT g.tenant FROM user_group g WHERE g.id = NEW.user_group) ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_deleted_address AFTER DELETE ON group_address BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -OLD.user_group FROM tenant_book_change
    WHERE tenant = (SELECT g.tenant FROM user_group g WHERE g.id = OLD.user_group) ORDER BY version DESC LIMIT 1;
END;

CREATE TRIGGER book_of_updated_address AFTER UPDATE ON group_address
WHEN (NEW.domain, NEW.local_part, NEW.user_group) <> (OLD.domain, OLD.local_part, OLD.user_group) BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -OLD.user_group FROM tenant_book_change
    WHERE tenant = (SELECT g.tenant FROM user_group g WHERE g.id = OLD.user_group) ORDER BY version DESC LIMIT 1;
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, -NEW.user_group FROM tenant_book_change
    WHERE tenant = (SELECT g.tenant FROM user_group g WHERE g.id = NEW.user_group) ORDER BY version DESC LIMIT 1;
END;
