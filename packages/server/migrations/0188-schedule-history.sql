-- A schedule that has left the code keeps its row. It is paused in the way that servers of release 0.4 know, so they start no tick of it.
alter table baton.schedule
  -- The schedule is inactive while this equals `revision`. Any change by such a server therefore makes it an ordinary schedule again.
  add column inactive_revision integer,
  -- See `Inactivity` in schedules/domain/inactivity.ts.
  add column inactivity json;

-- Where periods begin after a change of the rule or of a calendar. See schedules/domain/periods.ts.
alter table baton.schedule_due add column rule_change json;

-- Ticks that fell into the time in which their schedule was inactive, and that no backfill has run yet.
create table baton.schedule_gap (
  schedule_id uuid not null references baton.schedule on delete cascade,
  from_ms bigint not null,
  -- Exclusive.
  to_ms bigint not null,
  tick_count bigint not null,
  listed_at timestamptz not null default baton.clock(),
  -- The schedule that came into force in its place.
  replacement text,
  primary key (schedule_id, from_ms)
);

-- Redriven jobs and retried runs of ticks that wait until the schedule's running ticks have ended.
create table baton.schedule_redrive (
  job_id uuid primary key,
  schedule_id uuid not null references baton.schedule on delete cascade,
  nominal_ms bigint not null
);
create index schedule_redrive_order on baton.schedule_redrive (schedule_id, job_id);
