-- The tasks whose declared limits have changed. Their lanes are held until every unfinished job has the new limits.
alter table baton.limit_change add column held_tasks text[] not null default '{}';

-- A trigger ends the hold, because a server of an earlier release can be the one that finishes the change.
create function baton.limit_change_release() returns trigger language plpgsql as $$
begin
  -- Lanes and pauses are written under this lock.
  perform from baton.namespace where id = new.namespace_id for no key update;
  update baton.lane
     set is_held = false
   where namespace_id = new.namespace_id and task = any(new.held_tasks) and is_held
     and not exists (select from baton.pause
                      where pause.namespace_id = lane.namespace_id
                        and (pause.kind, pause.name) in (('namespace', pause.name), ('queue', lane.queue), ('task', lane.task)));
  new.held_tasks := '{}';
  return new;
end
$$;

create trigger limit_change_release before update on baton.limit_change
   for each row when (new.is_again and new.held_tasks <> '{}') execute function baton.limit_change_release();
