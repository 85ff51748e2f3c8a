-- The latest run of each unique key. It holds the key while it is unfinished, so its end writes nothing here.
create table baton.run_key (
  -- Of namespace, workflow and key.
  key_hash text primary key,
  run_id   uuid not null
);

create table baton.run_message (
  run_id       uuid    not null,
  -- Unix time, made unique among the messages and signals of the run.
  arrival      bigint  not null,
  namespace_id integer not null,
  -- The generation of the run that has read it. Null: it is buffered.
  read_in      integer,
  -- It has started a run.
  is_start     boolean not null,
  -- An earlier run of its key has left it unread.
  is_forwarded boolean not null default false,
  id           text    not null,
  -- Null: it was addressed by run id.
  key_hash     text,
  name         text    not null,
  -- These three are JSON.
  payload      text    not null,
  start        text,
  reply        text,
  primary key (run_id, arrival)
);
create unique index run_message_once_per_run on baton.run_message (run_id, id);
create unique index run_message_once_per_key on baton.run_message (key_hash, id) where key_hash is not null;
create index run_message_unread on baton.run_message (run_id, name, arrival) where read_in is null;

create table baton.run_published (
  run_id uuid not null,
  name   text not null,
  -- JSON.
  value  text not null,
  primary key (run_id, name)
);

-- The open steps by which functions send to, ask and join other runs.
create table baton.run_outgoing (
  id           uuid        primary key,
  number       bigint      not null generated always as identity,
  due_at       timestamptz not null default baton.clock(),
  run_id       uuid        not null,
  namespace_id integer     not null,
  -- The run that it waits for, and for an ask its message there.
  target_id    uuid,
  arrival      bigint,
  -- JSON.
  request      text        not null
);
create index run_outgoing_due on baton.run_outgoing (due_at, number);
create index run_outgoing_target on baton.run_outgoing (target_id, arrival) where target_id is not null;

alter table baton.server add column has_messages boolean not null default false;
