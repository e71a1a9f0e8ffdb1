-- The import that a user has started. "due" and the password are NULL after its end. Times are in Unix milliseconds.
-- "turn" names the only run that may still write the row. "progress" is JSON.
-- "notice" is the kind of message that the user has yet to get, or 0.
CREATE TABLE old_mail_import (
    mailbox INTEGER NOT NULL PRIMARY KEY,
    server TEXT NOT NULL,
    login TEXT NOT NULL,
    secret BLOB,
    state INTEGER NOT NULL,
    problem INTEGER,
    started INTEGER NOT NULL,
    ends INTEGER NOT NULL,
    due INTEGER,
    turn INTEGER NOT NULL,
    progress TEXT NOT NULL,
    notice INTEGER NOT NULL DEFAULT 0
) STRICT;

CREATE INDEX old_mail_import_by_due ON old_mail_import (due) WHERE due IS NOT NULL;
CREATE INDEX old_mail_import_with_notice ON old_mail_import (mailbox) WHERE notice <> 0;

-- The failed and the running logins at old servers, for a user, a tenant or a server, in the hour after "since".
CREATE TABLE old_mail_failure (
    subject TEXT NOT NULL PRIMARY KEY,
    since INTEGER NOT NULL,
    failures INTEGER NOT NULL
) STRICT;
