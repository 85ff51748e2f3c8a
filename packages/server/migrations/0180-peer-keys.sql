-- The fingerprints of a replica's secrets keys. A server must not encrypt the secrets of a forwarding replica with a key that is unrelated
-- to these. Null: the replica is of an earlier release.
alter table baton.embedded_peer add column key_ids text[];
