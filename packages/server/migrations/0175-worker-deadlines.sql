-- Of a worker with a deadline: when its attempts must have ended, and how long it had at first. Only explanations read them.
alter table baton.worker add column ends_at timestamptz, add column lifetime_ms bigint;
