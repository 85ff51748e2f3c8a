-- What workers declare, and whose declarations are in force.

create table baton.manifest (
  id bigint generated always as identity primary key,
  -- The first manifest with this code version, and the first with this content. Null: this one.
  code_rank bigint,
  content_rank bigint,
  created_at timestamptz not null default baton.clock(),
  seen_at timestamptz not null default baton.clock(),
  -- A worker gets its row only after its manifest is applied.
  arriving_until timestamptz,
  namespace_id integer not null,
  origin text not null,
  code_hash text not null,
  content_hash text not null,
  sender_hash text not null,
  outline json not null,
  -- One for each declaration of the outline.
  definitions text[] not null,
  unique (namespace_id, content_hash, sender_hash)
);

create table baton.manifest_worker (
  worker_id bigint not null,
  manifest_id bigint not null,
  primary key (worker_id, manifest_id)
);

create table baton.manifest_target (
  manifest_id bigint not null,
  namespace_id integer not null,
  part text not null,
  target text not null,
  -- Of what was written. Null: it must be written again.
  signature text,
  hashes jsonb not null,
  problems json not null,
  primary key (namespace_id, part, target)
);

create table baton.manifest_override (
  at timestamptz not null default baton.clock(),
  -- Only a later manifest can end it.
  last_manifest_id bigint not null,
  namespace_id integer not null,
  is_reset boolean not null default false,
  kind text not null,
  name text not null,
  target text not null,
  declared_hash text not null,
  -- Null: it was deleted.
  own_hash text,
  changed_by text,
  -- Of a deleted leftover: a task or workflow of the code that it has left.
  successor text,
  -- Of a task: those that were stated. The others follow the code.
  fields json,
  primary key (namespace_id, kind, name)
);

create table baton.manifest_state (
  -- The server that is reconciling.
  server_id bigint,
  -- Counts the changes that do not show in the workers.
  revision bigint not null default 0,
  reconciled_revision bigint not null default 0,
  namespace_id integer primary key,
  stamp text,
  notes json not null default '[]'
);

create index manifest_arriving on baton.manifest (namespace_id) where arriving_until is not null;
