-- The import that a user has started. "due" and the password are NULL after its end. Times are in Unix milliseconds.
-- "turn" names the only run that may still write the row. "progress" is JSON.
-- "notice" is the kind of message that the user has yet to get, or 0.
CREATE TABLE old_mail_import (
    mailbox bigint NOT NULL PRIMARY KEY,
    server text NOT NULL,
    login text NOT NULL,
    secret bytea,
    state integer NOT NULL,
    problem integer,
    started bigint NOT NULL,
    ends bigint NOT NULL,
    due bigint,
    turn bigint NOT NULL,
    progress text NOT NULL,
    notice integer NOT NULL DEFAULT 0
);

CREATE INDEX old_mail_import_by_due ON old_mail_import (due) WHERE due IS NOT NULL;
CREATE INDEX old_mail_import_with_notice ON old_mail_import (mailbox) WHERE notice <> 0;

-- The failed and the running logins at old servers, for a user, a tenant or a server, in the hour after "since".
CREATE TABLE old_mail_failure (
    subject text NOT NULL PRIMARY KEY,
    since bigint NOT NULL,
    failures integer NOT NULL
);
