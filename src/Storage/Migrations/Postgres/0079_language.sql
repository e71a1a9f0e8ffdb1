-- The language of the console and of system mail. NULL follows the browser, the tenant and the host.
ALTER TABLE tenant ADD COLUMN language text;
ALTER TABLE account ADD COLUMN language text;
