-- A standby that shows a mark has replayed all that was committed before it: see src/db/replica/marks.ts.
create table baton.read_mark (
  series uuid primary key,
  number integer not null,
  written_at timestamptz not null default clock_timestamp()
);
