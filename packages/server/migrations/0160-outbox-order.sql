-- Calls wait for earlier entries of the outbox, and its producers notify only servers that are not busy (ADR 23).

create or replace function baton.outbox_delete_entry() returns trigger language plpgsql as $$
declare
  taken record;
begin
  if new.ids = '{}' then return new; end if;
  -- Once for all receipts of a transaction: the check costs more than the delete.
  if not coalesce(nullif(current_setting('baton.outbox_is_usable', true), ''),
                  set_config('baton.outbox_is_usable', baton.outbox_is_usable()::text, true))::boolean then
    return new;
  end if;
  for taken in
    delete from baton_outbox.entry
     where request_id = new.request_id and namespace = (select name from baton.namespace where id = new.namespace_id)
    returning id, kind
  loop
    -- Nobody will release it. RECEIPT_KEPT_MS outlasts the attempts that are under way.
    new.expires_at := baton.clock() + interval '15 minutes';
    if taken.kind <> 'signal' and taken.id <> new.ids[1] and baton.outbox_id_time(taken.id) is not null then
      insert into baton.outbox_alias values (taken.id, new.ids[1], new.namespace_id) on conflict do nothing;
    end if;
  end loop;
  return new;
end $$;

-- The position of a namespace's last pending entry. Null also if the server takes no entries.
create function baton.outbox_last(own_is_on boolean, default_is_on boolean, in_namespace text) returns bigint language plpgsql stable as $$
begin
  if not coalesce(own_is_on, (select is_on from baton.outbox_setting), default_is_on) or not baton.outbox_is_usable() then return null; end if;
  return (select max(position) from baton_outbox.entry where namespace = in_namespace and isfinite(due_at));
end $$;

-- Tells producers whether to notify, which they do while watch.until is after the start of their transaction. To mute them until some
-- time, it stores that time less a day. So older outboxes need no change, and an idle server sees that a busy one wants silence.
create function baton.outbox_watch(has_entries boolean, is_busy boolean, out is_notified boolean, out is_muted boolean)
language plpgsql as $$
declare
  yesterday constant timestamptz := now() - interval '24 hours';
  stored timestamptz := (select until from baton_outbox.watch);
  wanted timestamptz;
begin
  is_muted := stored between yesterday and yesterday + interval '5 seconds';
  -- Commits that wait for NOTIFY's lock can be too few to look busy. Only another try shows whether they still would.
  if has_entries and stored > now()
     and (select count(*) > 1 from pg_locks where locktype = 'object' and classid = 'pg_database'::regclass and objid = 0 and not granted) then
    wanted := yesterday + interval '2 seconds';
  elsif is_busy then
    wanted := greatest(yesterday + interval '300 ms', case when is_muted then stored end);
  elsif not is_muted and stored < now() + interval '5 minutes' then
    wanted := now() + interval '10 minutes';
  end if;
  if wanted <> stored then
    perform set_config('synchronous_commit', 'off', true);
    update baton_outbox.watch set until = wanted where is_only and until = stored;
    is_muted := wanted < now();
  end if;
  is_notified := stored > now() and not is_muted;
end $$;

-- All that an idle server asks. No row: it takes no entries. The form with two arguments is for older servers.
create function baton.outbox_look(own_is_on boolean, default_is_on boolean, has_entries boolean, is_busy boolean)
returns table (role text, is_notified boolean, is_muted boolean, namespaces text[], due_in_ms float8) language plpgsql as $$
begin
  select setting.role, false, false into role, is_notified, is_muted
    from baton.outbox_setting as setting where coalesce(own_is_on, is_on, default_is_on);
  if not found or not baton.outbox_is_usable() then return; end if;
  if current_setting('max_prepared_transactions') = '0'
     and baton.outbox_allows('watch', 'select') and baton.outbox_allows('watch', 'update')
     and exists (select from pg_trigger where tgrelid = to_regclass('baton_outbox.entry') and tgname = 'wake' and tgenabled <> 'D') then
    select watch.is_notified is true, watch.is_muted is true into is_notified, is_muted from baton.outbox_watch(has_entries, is_busy) as watch;
  end if;
  -- Skips through the index, however many entries wait.
  with recursive used(name) as (
    select min(namespace) from baton_outbox.entry where due_at is not null
     union all
    select (select min(namespace) from baton_outbox.entry where due_at is not null and namespace > used.name)
      from used where used.name is not null
  ), due as materialized (
    select used.name,
           least((select min(due_at) from baton_outbox.entry where namespace = used.name and (attempts > 0) = false),
                 (select min(due_at) from baton_outbox.entry where namespace = used.name and (attempts > 0) = true)) as at
      from used
  )
  select array(select name from due where at <= now() order by at limit 1000),
         (select (extract(epoch from min(at)) - extract(epoch from now())) * 1000 from due)
    into namespaces, due_in_ms;
  return next;
end $$;
