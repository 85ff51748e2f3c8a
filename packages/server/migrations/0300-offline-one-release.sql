-- Removes what let servers of releases 0.1 to 0.5 share a database, and converts the states that were stored in a form for them.
-- Those servers accept migrations up to 0299. So they refuse a database with this one when they start, before they write anything.

-- Releases before 0.4 stored no retention. If one has run last, the retention in force is unknown: see settings/store/setting.ts.
insert into baton.setting (name)
select unnest(array['BATON_RETENTION_FINISHED_DAYS', 'BATON_RETENTION_DEAD_DAYS', 'BATON_AUDIT_DAYS'])
  from (select max(renewed_at) as seen_at from baton.server where not has_at_most_once) as earlier
 where seen_at is not null
   and not exists (select from baton.server where renewed_at > greatest(started_at, seen_at) + interval '12 hours')
    on conflict (name) do nothing;

drop trigger require_admission on baton.server;
drop trigger require_homes on baton.server;
drop trigger require_order on baton.server;
drop function baton.server_require_admission, baton.server_require_homes, baton.server_require_order;
drop function baton.outbox_look(boolean, boolean);

alter table baton.server
  drop column writes_receipts,
  drop column has_messages,
  drop column has_pins,
  drop column has_app_events,
  drop column keeps_order,
  drop column has_at_most_once,
  drop column honours_renewals,
  -- The number of the last migration that the server knows. Null: it is of release 0.5 or earlier.
  add column last_migration integer;

-- A server that was frozen or cut off during an offline migration has passed the check at its start. It must get no lease when it returns.
create function baton.server_require_schema() returns trigger language plpgsql as $$
declare
  unknown text := (select max(name) from baton.migration where name like '____-offline-%' and number > coalesce(new.last_migration, 0));
begin
  if unknown is not null then
    raise exception 'This server is too old for the database, which has migration %. Stop it, and start the newer release.', unknown
      using errcode = 'BT300';
  end if;
  return new;
end $$;

create trigger require_schema before insert or update of renewed_at on baton.server
   for each row execute function baton.server_require_schema();

-- Bulk changes of the kinds `change` and `delete` ran in the state `pending`.
alter table baton.bulk_change drop constraint older_servers_see_only_their_kinds;
update baton.bulk_change set state = 'running' where state = 'pending';
alter table baton.bulk_change
  drop constraint bulk_change_state_check,
  drop constraint finished_unless_running,
  add constraint bulk_change_state_check check (state in ('running', 'done', 'stopped', 'failed')),
  add constraint finished_unless_running check ((state = 'running') = (finished_at is null));
drop index baton.bulk_change_running;
create index bulk_change_running on baton.bulk_change (stepped_at) where state = 'running';

-- Without a stamp, each namespace is reconciled once.
alter table baton.manifest_state drop column full_stamp;
update baton.manifest_state set stamp = null;

-- A server of 0.4 gave the running job of a failure hook a ticket below -2^61, and a permit of an order that does not apply to it. A backlog
-- scan takes both back, and wakes the jobs that wait for that key.
insert into baton.limit_change (namespace_id)
select distinct lane.namespace_id
  from baton.job_turn
  join baton.job on job.id = job_id
  join baton.lane on lane.id = job.lane_id
 where job_turn.position < -(1::bigint << 61)
    on conflict (namespace_id) do update set at = excluded.at, after = excluded.after, is_again = false;

drop trigger drop_failure_hooks on baton.job_turn;
drop trigger skip_failure_hooks on baton.job_turn;
drop trigger skip_failure_hooks on baton.limit_member;
drop trigger timer_await_newer_server on baton.timer;
drop function baton.failure_hook_drop_ticket, baton.failure_hook_skip_ticket, baton.failure_hook_skip_member, baton.timer_await_newer_server;

-- Replaces members of a JSON object, and removes those whose new value is null. The others keep their order and their text, which jsonb
-- would not guarantee.
create function baton.with_members(object json, changes json) returns json language sql immutable as $$
  select concat('{', string_agg(concat(to_json(key), ':', coalesce(new.value, old.value)), ',' order by old.number), '}')::json
    from json_each(object) with ordinality as old(key, value, number)
    full join json_each(changes) as new using (key)
   where json_typeof(new.value) is distinct from 'null'
$$;

create function baton.undisguised(stored json) returns json language plpgsql immutable as $$
declare
  -- JSON operators fail for a document with an escaped NUL or a lone surrogate anywhere. So Unicode escapes are plain text meanwhile.
  state json := replace(replace(stored::text, '\\', '\u005c'), '\u', '\\u');
  step integer;
begin
  -- A succeeded step that an operator had kept was stored as cancelled, with an error, while later steps had to wait. If the step has an open
  -- execution, a server of 0.4 has run it again, and it really is cancelled.
  for step in select value::integer from json_array_elements_text(state->'keptWaiting') loop
    continue when substr(state->>'steps', step + 1, 1) <> 'c' or state->'open'->(step::text) is not null;
    state := baton.with_members(state, json_build_object(
      'steps', overlay(state->>'steps' placing 's' from step + 1),
      'errors', baton.with_members(state->'errors', json_build_object(step, null))));
  end loop;

  -- A live Conductor execution was stored as a failed run that has not started.
  if state->'journal' is not null and state->'ending'->'error'->>'message' = 'The run needs a newer server. Retry it on one.' then
    state := baton.with_members(state, json_build_object('isStarted', state->'journal'->'isStarted', 'isClosing', null, 'ending', null));
  end if;

  -- A child run with its parent's decisions had a warning that it waits for a newer server.
  if exists (select from json_array_elements(state->'warningTopics') where value->>0 = 'decided_child') then
    state := baton.with_members(state, json_build_object(
      'warnings', (select json_agg(value) from json_array_elements(state->'warnings')
                    where value#>>'{}' not like 'The retry of a parent run has stored decisions in this run.%'),
      'warningTopics', (select json_agg(value) from json_array_elements(state->'warningTopics') where value->>0 <> 'decided_child')));
  end if;

  state := baton.with_members(state, '{"keptWaiting": null}');
  return replace(replace(state::text, '\\u', '\u'), '\u005c', '\\');
end $$;

-- If the step before a kept one has ended on a server of 0.4, the run has no job and no timer left. Step 1 of `resume` is `woken`.
insert into baton.timer (due_at, run_id, step, what, namespace_id)
select baton.clock(), id, 1, 'resume', namespace_id from baton.run where strpos(state::text, '"keptWaiting":') > 0;

update baton.run set state = baton.undisguised(state) where state::text ~ '"keptWaiting":|"decided_child"|needs a newer server';
update baton.run_finished set state = baton.undisguised(state) where state::text ~ '"keptWaiting":|"decided_child"|needs a newer server';

drop function baton.undisguised, baton.with_members;
