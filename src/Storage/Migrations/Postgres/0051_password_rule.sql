-- It has a row once the host has set a rule for new passwords.
CREATE TABLE password_rule (
    id bigint PRIMARY KEY CHECK (id = 1),
    min_length bigint NOT NULL
);
