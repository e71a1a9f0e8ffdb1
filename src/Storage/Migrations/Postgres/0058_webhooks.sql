-- "tenant" is 0 for a webhook of the host, and "events" has the bits of EventKinds. "problem" says why it was turned
-- off. Nothing is sent before "next_turn". After a rotation, "old_secret" signs too until "old_until".
CREATE TABLE webhook (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    tenant bigint NOT NULL,
    url text NOT NULL,
    events bigint NOT NULL,
    created bigint NOT NULL,
    is_enabled bigint NOT NULL DEFAULT 1,
    problem text NOT NULL DEFAULT '',
    failures bigint NOT NULL DEFAULT 0,
    next_turn bigint NOT NULL DEFAULT 0,
    secret bytea NOT NULL,
    old_secret bytea,
    old_until bigint NOT NULL DEFAULT 0
);

CREATE INDEX webhook_of_tenant ON webhook (tenant, id);

-- One event for one webhook. "tenant" is that of the webhook, and "about" names that of the event. "due" is NULL once
-- the event has been delivered or given up.
CREATE TABLE webhook_event (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    webhook bigint NOT NULL,
    tenant bigint NOT NULL,
    type text NOT NULL,
    about text,
    data text NOT NULL,
    created bigint NOT NULL,
    due bigint DEFAULT 0,
    attempts bigint NOT NULL DEFAULT 0,
    attempted bigint,
    is_delivered bigint NOT NULL DEFAULT 0,
    result text NOT NULL DEFAULT ''
);

CREATE INDEX webhook_event_of_webhook ON webhook_event (webhook, id);
CREATE INDEX webhook_event_of_tenant ON webhook_event (tenant, id);
CREATE INDEX webhook_event_due ON webhook_event (webhook, due, id) WHERE due IS NOT NULL;
