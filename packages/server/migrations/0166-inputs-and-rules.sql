-- Inputs and event rules follow the code that runs.

-- The version of a workflow that its template was written for, while the latest one has another template.
alter table baton.app_subscription add column bound_version integer;
alter table baton.schedule add column bound_version integer;
-- The hash of the input that a worker has declared.
alter table baton.schedule add column declared_template text;

-- The cancelOn and signalOn of a function's code, for its runs up to this version.
create table baton.function_rules (
  namespace_id integer not null,
  version integer not null,
  workflow text not null,
  rules json not null,
  -- Its runKeys read the inputs that these make.
  templates json not null,
  primary key (namespace_id, workflow)
);

-- Runs that may have other rules than their code.
create table baton.rule_change (
  number bigint generated always as identity primary key,
  -- Of a run that was moved: the last event before that.
  after_number bigint not null default 0,
  -- One run, or all behind after_id.
  run_id uuid,
  after_id uuid,
  namespace_id integer not null,
  workflow text not null,
  constraint one_run_or_all check ((run_id is null) <> (after_id is null))
);

create index rule_change_workflow on baton.rule_change (namespace_id, workflow, number);

-- A run can start on an earlier version, or be revived, when the others have got their rules. A change of the rules takes this lock
-- exclusively, so either it finds the run, or the run finds it.
create function baton.run_note_rules() returns trigger
language plpgsql as $$
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('*rules ' || workflow, namespace_id)) from added;
  insert into baton.rule_change (namespace_id, workflow, run_id)
  select namespace_id, workflow, id
    from added
    join baton.function_rules using (namespace_id, workflow)
   where workflow_version < version or revision > 1;
  return null;
end $$;
create trigger note_rules after insert on baton.run referencing new table as added
  for each statement execute function baton.run_note_rules();

create function baton.run_note_pin() returns trigger
language plpgsql as $$
begin
  insert into baton.rule_change (namespace_id, workflow, run_id, after_number)
  select namespace_id, workflow, new.id,
         case when old.pinned_version is null then 0 else (select coalesce(max(number), 0) from baton.app_event) end
    from baton.function_rules
   where namespace_id = new.namespace_id and workflow = new.workflow;
  return null;
end $$;
create trigger note_pin after update of pinned_version on baton.run
  for each row when (old.pinned_version is distinct from new.pinned_version) execute function baton.run_note_pin();
