-- It was stopped. The runs below it see this at their next decision, long before a cancel would reach them level by level.
alter table baton.run add column is_ending boolean not null default false;

-- How many runs a root run and its descendants have started. See RUN_DESCENDANTS_MAX.
create table baton.run_tree (
  root_id          uuid    not null primary key,
  descendant_count integer not null
);

-- Items of `each` that have begun to wait for a signal, which is sent to the run that owns them. A row outlives its wait.
create table baton.signal_wait (
  owner_id    uuid    not null,
  -- Of the signal's name, which can be longer than an index allows.
  signal_hash text    not null,
  number      bigint  not null generated always as identity,
  run_id      uuid    not null,
  -- The execution that waits.
  step        integer not null,
  primary key (owner_id, signal_hash, number)
);

-- Namespaces take turns. The timers that servers of 0.1.0 write share the namespace 0.
alter table baton.timer add column namespace_id integer not null default 0;
create index timer_namespace on baton.timer (namespace_id, due_at);
