-- Concurrency and rate limits of the steps of durable functions. See src/workflows/transactions/step-limits.ts.

-- A step that waits for permits, or has them. Instants are milliseconds since 1970.
create table baton.step_claim (
  -- The order of arrival.
  id           bigint generated always as identity primary key,
  namespace_id integer not null,
  run_id       uuid not null,
  step         text not null,
  attempt      integer not null,
  limits       json not null,
  keys         text[] not null,
  -- The worker whose code has these limits.
  worker_id    bigint,
  -- The key that it waits for, until its run has recorded that it is due.
  line         text,
  -- When its turn comes, or came.
  due_ms       double precision,
  -- It has its permits while this attempt of its function's job runs.
  job_id       uuid,
  job_attempt  integer,
  constraint step_claim_is_one_per_step unique (run_id, step)
);
create index step_claim_line on baton.step_claim (namespace_id, line, id) where line is not null;
create index step_claim_active on baton.step_claim using gin (keys) with (fastupdate = off)
 where due_ms is not null or job_id is not null;

-- A key that has a rate, or was closed.
create table baton.step_limit_key (
  namespace_id integer not null,
  key          text not null,
  next_ms      double precision,
  opens_ms     double precision,
  primary key (namespace_id, key)
);
