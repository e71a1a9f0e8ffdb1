-- The time in milliseconds for which only new nodes have run, and the moment up to which it is counted.
CREATE TABLE upgrade_clock (id INTEGER PRIMARY KEY, running INTEGER NOT NULL, counted INTEGER NOT NULL);
INSERT INTO upgrade_clock VALUES (1, 0, 0);

-- Single numbers that one start leaves for the next.
CREATE TABLE store_value (name TEXT PRIMARY KEY, value INTEGER NOT NULL);
