-- The earlier generations of durable functions, for display only. The row with the number 0 describes a generation: `at` is its start, and
-- `head` says how it ended. The other rows are its records, as they were in baton.function_record.
create table baton.run_generation (
  run_id      uuid        not null,
  archived_at timestamptz not null default baton.clock(),
  at          timestamptz not null,
  finished_at timestamptz,
  generation  integer     not null,
  revision    integer     not null,
  number      integer     not null,
  head        text        not null,
  input       text,
  output      text
) partition by range (archived_at);
create table baton.run_generation_default partition of baton.run_generation default;
create index run_generation_run on baton.run_generation (run_id, generation, number);
alter table baton.run_generation replica identity full;
alter table baton.run_generation_default replica identity full;
alter table baton.run_generation
  alter column head   set statistics 0,
  alter column input  set statistics 0,
  alter column output set statistics 0;

select baton.partition_ensure(14);
