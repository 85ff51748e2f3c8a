-- Attempts that keep their permits because their handlers have not stopped. A row counts only while its attempt runs.
create table baton.overdue_attempt (
  job_id  uuid not null primary key,
  attempt integer not null
);

-- Where the code of each task is defined, by the task's name.
alter table baton.worker add column sources jsonb;
