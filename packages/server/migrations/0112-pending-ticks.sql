-- Ticks that have started, and whose jobs wait for the beforeTick hooks of plugins. Empty without such plugins.
create table baton.pending_tick (
  job_id      uuid primary key,
  schedule_id uuid not null references baton.schedule on delete cascade,
  nominal_at  timestamptz not null,
  -- Of the tick that ran before it.
  previous_at timestamptz,
  cause       baton.tick_cause not null,
  -- JSON text.
  job         text not null,
  -- Names of the plugins that must be asked.
  plugins     text[] not null,
  created_at  timestamptz not null default baton.clock(),
  -- Until then a server is asking them.
  held_until  timestamptz not null
);

create index pending_tick_schedule on baton.pending_tick (schedule_id);
