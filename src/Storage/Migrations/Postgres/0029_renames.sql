-- When the domain came to its present tenant under its present name. The tenant sees no older events of the message
-- trace, because they belong to an earlier owner of the name. It is 0 for domains that an earlier version added.
ALTER TABLE domain ADD COLUMN owned_since bigint NOT NULL DEFAULT 0;

-- The answers to a question that one node has put to all others. The asking node deletes them within seconds.
CREATE TABLE node_answer (
    question text NOT NULL,
    node text NOT NULL,
    answer text NOT NULL,
    written timestamptz NOT NULL DEFAULT now(),
    PRIMARY KEY (question, node)
);

-- The latest restores from backups, so that any node can show their progress. "report" is JSON.
CREATE TABLE restore_job (
    id bigint PRIMARY KEY,
    updated bigint NOT NULL,
    is_running integer NOT NULL,
    report text NOT NULL
);

-- For an account that a restore has added, its id in the backup. A repeated restore recognizes it by that.
ALTER TABLE account ADD COLUMN restored_from bigint;
