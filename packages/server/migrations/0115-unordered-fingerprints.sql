-- The fingerprint of the request with the members of its objects sorted, followed by the id of its job. Older servers compare
-- `fingerprint` alone, and leave this column as it is when they claim an expired key: the id shows that it is stale then.
alter table baton.idempotency add column unordered_fingerprint text;
