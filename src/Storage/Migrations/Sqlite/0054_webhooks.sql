-- "tenant" is 0 for a webhook of the host, and "events" has the bits of EventKinds. "problem" says why it was turned
-- off. Nothing is sent before "next_turn". After a rotation, "old_secret" signs too until "old_until".
CREATE TABLE webhook (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    tenant INTEGER NOT NULL,
    url TEXT NOT NULL,
    events INTEGER NOT NULL,
    created INTEGER NOT NULL,
    is_enabled INTEGER NOT NULL DEFAULT 1,
    problem TEXT NOT NULL DEFAULT '',
    failures INTEGER NOT NULL DEFAULT 0,
    next_turn INTEGER NOT NULL DEFAULT 0,
    secret BLOB NOT NULL,
    old_secret BLOB,
    old_until INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE INDEX webhook_of_tenant ON webhook (tenant, id);

-- One event for one webhook. "tenant" is that of the webhook, and "about" names that of the event. "due" is NULL once
-- the event has been delivered or given up.
CREATE TABLE webhook_event (
    id INTEGER PRIMARY KEY AUTOINCREMENT,
    webhook INTEGER NOT NULL,
    tenant INTEGER NOT NULL,
    type TEXT NOT NULL,
    about TEXT,
    data TEXT NOT NULL,
    created INTEGER NOT NULL,
    due INTEGER DEFAULT 0,
    attempts INTEGER NOT NULL DEFAULT 0,
    attempted INTEGER,
    is_delivered INTEGER NOT NULL DEFAULT 0,
    result TEXT NOT NULL DEFAULT ''
) STRICT;

CREATE INDEX webhook_event_of_webhook ON webhook_event (webhook, id);
CREATE INDEX webhook_event_of_tenant ON webhook_event (tenant, id);
CREATE INDEX webhook_event_due ON webhook_event (webhook, due, id) WHERE due IS NOT NULL;
