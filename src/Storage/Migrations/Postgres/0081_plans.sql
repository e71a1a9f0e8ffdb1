-- A named set of the host's values. NULL means that the plan does not set the value.
CREATE TABLE service_plan (
    name text COLLATE "C" NOT NULL PRIMARY KEY,
    users_max integer,
    domains_max integer,
    total_octets bigint,
    storage_octets bigint,
    switches_off integer NOT NULL,
    switches_on integer NOT NULL
);

CREATE TABLE plan_sending (
    plan text COLLATE "C" NOT NULL,
    name text COLLATE "C" NOT NULL,
    value text NOT NULL,
    PRIMARY KEY (plan, name)
);

ALTER TABLE account ADD COLUMN plan text COLLATE "C";
ALTER TABLE tenant ADD COLUMN plan text COLLATE "C";

-- The host's exceptions to a tenant's plan that had no column yet.
ALTER TABLE tenant ADD COLUMN domains_max integer;
ALTER TABLE tenant ADD COLUMN host_switches_on integer NOT NULL DEFAULT 0;

-- The tenants whose storage is nearly full, and whose event has been queued.
CREATE TABLE storage_warning (
    tenant bigint NOT NULL PRIMARY KEY,
    is_mailed integer NOT NULL
);

-- The usage of a tenant on one day, counted from 0001-01-01. The rows outlive the tenant; see DailyUsageStore.
CREATE TABLE daily_usage (
    day integer NOT NULL,
    permanent_id bigint NOT NULL,
    tenant_row bigint NOT NULL,
    users bigint NOT NULL,
    domains bigint NOT NULL,
    messages bigint NOT NULL,
    octets bigint NOT NULL,
    sent bigint NOT NULL,
    name text NOT NULL,
    plan text,
    user_plans text,
    PRIMARY KEY (day, permanent_id)
);

CREATE INDEX daily_usage_tenant ON daily_usage (permanent_id, day);

-- A user's plan can hide the user in the tenant's address book.
CREATE TRIGGER book_of_account_plan AFTER UPDATE OF plan ON account FOR EACH ROW
    WHEN (NEW.plan IS DISTINCT FROM OLD.plan) EXECUTE FUNCTION log_tenant_book();
