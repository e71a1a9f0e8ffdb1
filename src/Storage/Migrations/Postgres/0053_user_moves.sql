-- The MoveState of users who move from or to another server. Other users have no row.
CREATE TABLE user_move (
    mailbox bigint PRIMARY KEY,
    state integer NOT NULL
);

-- The mailboxes that take no deliveries.
CREATE INDEX user_move_closed ON user_move (mailbox) WHERE state IN (1, 2);
