-- What tells the restart of a worker from a rollback, and the version that an operator has chosen.

alter table baton.manifest
  -- When a new worker last started with it. Reconnections do not count.
  add column started_at timestamptz,
  -- When a server first found it without a worker that takes jobs. Null while it has such a worker.
  add column idle_since timestamptz,
  -- What its latest worker has declared. Null: nothing.
  add column restart_grace_ms integer;

alter table baton.manifest_state
  -- Like `stamp`, with the facts that servers of release 0.4 do not know. Those servers keep writing `stamp` alone.
  add column full_stamp text,
  -- When the next grace period ends.
  add column due_at timestamptz;

create table baton.manifest_choice (
  at timestamptz not null default baton.clock(),
  namespace_id integer not null,
  source text not null,
  -- The version or the code version of the chosen manifests.
  version text not null,
  chosen_by text not null,
  primary key (namespace_id, source)
);
