-- A server counts finished jobs in memory, and adds the counts to `job_minute` and `task_minute` every few seconds. Each server process has a
-- row here from its start until it has written its last counts. So a row whose server has stopped shows that counts may have been lost.
create table baton.count_writer (
  -- Of the process. A server that was declared dead rejoins under another `server_id`, and still has its counts.
  id          uuid primary key,
  server_id   bigint not null,
  -- The number of the latest write. A write whose response was lost is sent again, and must not be added twice.
  write_count bigint not null
);
