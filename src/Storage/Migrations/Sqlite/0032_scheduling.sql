-- Calendar clients ask for all addresses of a user, which includes the aliases that lead to the user.
CREATE INDEX alias_target_by_target ON alias_target (lower(target));
