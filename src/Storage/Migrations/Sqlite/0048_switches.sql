-- Bits of UserSwitches. A switch that is in neither column of the account follows the tenant.
ALTER TABLE account ADD COLUMN switches_off INTEGER NOT NULL DEFAULT 0;
ALTER TABLE account ADD COLUMN switches_on INTEGER NOT NULL DEFAULT 0;
ALTER TABLE tenant ADD COLUMN switches_off INTEGER NOT NULL DEFAULT 0;

-- 1 if the tenant has contained the account as stolen, and 2 if the host has.
ALTER TABLE account ADD COLUMN contained INTEGER NOT NULL DEFAULT 0;
