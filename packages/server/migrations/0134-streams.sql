-- Streams. Their owner is a run, or a job without one. See src/streams.

create table baton.stream (
  owner_id uuid not null,
  -- Of its latest event. The lock of this row makes positions commit in order.
  position bigint not null default 0,
  bytes    bigint not null default 0,
  name     text collate "C" not null,
  primary key (owner_id, name)
) with (fillfactor = 50);

-- The chunks of one append, or a reset.
create table baton.stream_entry (
  owner_id   uuid not null,
  -- Of its last event.
  position   bigint not null,
  reset_from bigint,
  name       text collate "C" not null,
  source     text not null,
  -- One JSON text per line.
  chunks     text,
  primary key (owner_id, name, position),
  constraint chunks_or_reset check ((chunks is null) <> (reset_from is null))
);

-- The latest attempt of each source.
create table baton.stream_writer (
  owner_id        uuid not null,
  job_id          uuid not null,
  number          bigint not null,
  attempt         integer not null,
  -- Of its run.
  generation      integer not null,
  -- The generation without restarts: only continueAsNew increases it.
  continuation    integer not null default 1,
  -- Of its latest append.
  sequence        integer not null default 0,
  source          text collate "C" not null,
  -- By stream.
  first_positions jsonb not null default '{}',
  -- JSON text.
  progress        text,
  primary key (owner_id, generation, source)
) with (fillfactor = 50);
create unique index stream_writer_fence on baton.stream_writer (job_id, attempt, number);
