-- Envelopes, structures and signatures are worked out in another way from here on (CachedText 10 to 12).
DELETE FROM message_cache;
