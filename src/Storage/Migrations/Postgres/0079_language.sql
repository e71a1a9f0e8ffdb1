-- The language of the console and of system mail. NULL follows the browser, the tenant and the host.
ALTER TABLE tenant ADD COLUMN language text;
ALTER TABLE account ADD COLUMN language text;
-- The language of the browser at the last login. NULL if it agreed with the tenant or the host.
ALTER TABLE account ADD COLUMN browser_language text;
