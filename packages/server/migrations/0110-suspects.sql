-- Attempts that were lost with a worker which may have crashed. From the second on, the job runs apart from others. Servers
-- of 0.1.0 ignore this, and lease such jobs like all others.
alter table baton.job add column crash_count smallint not null default 0;

-- Without the state: a lease must change no index.
create index job_suspect on baton.job (lane_id, crash_count) where crash_count >= 2;
