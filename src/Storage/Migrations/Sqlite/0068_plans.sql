-- A named set of the host's values. NULL means that the plan does not set the value.
CREATE TABLE service_plan (
    name TEXT NOT NULL PRIMARY KEY,
    users_max INTEGER,
    domains_max INTEGER,
    total_octets INTEGER,
    storage_octets INTEGER,
    switches_off INTEGER NOT NULL,
    switches_on INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE plan_sending (
    plan TEXT NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (plan, name)
) STRICT, WITHOUT ROWID;

ALTER TABLE account ADD COLUMN plan TEXT;
ALTER TABLE tenant ADD COLUMN plan TEXT;

-- The host's exceptions to a tenant's plan that had no column yet.
ALTER TABLE tenant ADD COLUMN domains_max INTEGER;
ALTER TABLE tenant ADD COLUMN host_switches_on INTEGER NOT NULL DEFAULT 0;

-- The tenants whose storage is nearly full, and whose event has been queued.
CREATE TABLE storage_warning (
    tenant INTEGER NOT NULL PRIMARY KEY,
    is_mailed INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The usage of a tenant on one day, counted from 0001-01-01. The rows outlive the tenant; see DailyUsageStore.
CREATE TABLE daily_usage (
    day INTEGER NOT NULL,
    permanent_id INTEGER NOT NULL,
    tenant_row INTEGER NOT NULL,
    users INTEGER NOT NULL,
    domains INTEGER NOT NULL,
    messages INTEGER NOT NULL,
    octets INTEGER NOT NULL,
    sent INTEGER NOT NULL,
    name TEXT NOT NULL,
    plan TEXT,
    user_plans TEXT,
    PRIMARY KEY (day, permanent_id)
) STRICT, WITHOUT ROWID;

CREATE INDEX daily_usage_tenant ON daily_usage (permanent_id, day);

-- These find the holders of a plan, and the tenants that can be full.
CREATE INDEX tenant_plan ON tenant (plan, id) WHERE plan IS NOT NULL;
CREATE INDEX tenant_limited ON tenant (id) WHERE plan IS NOT NULL OR total_octets IS NOT NULL;
CREATE INDEX account_plan ON account (plan) WHERE plan IS NOT NULL;
CREATE INDEX account_tenant_plan ON account (tenant, plan) WHERE plan IS NOT NULL;

-- A user's plan can hide the user in the tenant's address book.
CREATE TRIGGER book_of_account_plan AFTER UPDATE OF plan ON account WHEN NEW.plan IS NOT OLD.plan
BEGIN
    INSERT INTO tenant_book_change (tenant, version, entry)
    SELECT tenant, version + 1, NEW.id FROM tenant_book_change WHERE tenant = NEW.tenant ORDER BY version DESC LIMIT 1;
END;
