-- An outbox in this database (ADR 23). The application installs it, so every function here works without it.

create table baton.outbox_setting (
  is_only boolean not null default true primary key check (is_only),
  -- Whether servers take entries. Null: those without access control do.
  is_on   boolean,
  role    text
);
insert into baton.outbox_setting (is_on) select case when exists (select from baton.server) then false end;

-- Entries whose job or run has another id.
create table baton.outbox_alias (
  entry_id     uuid    primary key,
  id           uuid    not null,
  namespace_id integer not null
);

-- Whether a table of the outbox exists, and this role has a privilege on all its rows.
create function baton.outbox_allows(table_name text, privilege text) returns boolean language plpgsql stable as $$
declare
  own oid;
begin
  if has_schema_privilege(to_regnamespace('baton_outbox')::oid, 'usage') is not true then return false; end if;
  own := to_regclass('baton_outbox.' || table_name);
  return (has_table_privilege(own, privilege) and not row_security_active(own)) is true;
end $$;

create function baton.outbox_is_usable() returns boolean language plpgsql stable as $$
begin
  if not baton.outbox_allows('entry', 'select') then return false; end if;
  return to_regclass('baton_outbox.entry_request') is not null
     and baton.outbox_allows('entry', 'update') and baton.outbox_allows('entry', 'delete');
end $$;

-- Null for an id that baton_outbox.enqueue has not made.
create function baton.outbox_id_time(id uuid) returns timestamptz language sql immutable as $$
  select case when substr(id::text, 15, 4) = '8000'
              then to_timestamp(('x' || left(replace(id::text, '-', ''), 12))::bit(48)::bigint / 1000::float8) end
$$;

-- The id of a request's entry, if a new job or run can have it.
create function baton.outbox_free_id(request uuid, namespace_name text) returns uuid language plpgsql stable as $$
begin
  if not baton.outbox_is_usable() then return null; end if;
  return (select baton.outbox_id_if_free(id) from baton_outbox.entry where request_id = request and namespace = namespace_name limit 1);
end $$;

-- Producers can insert any id. Lists assume that its time is within a day of its job's.
create function baton.outbox_id_if_free(wanted uuid) returns uuid language plpgsql stable as $$
declare
  made_at timestamptz := baton.outbox_id_time(wanted);
  since timestamptz := made_at - interval '1 hour';
begin
  if made_at between now() - interval '23 hours' and now() + interval '1 minute'
     and not exists (select from baton.job where id = wanted)
     and not exists (select from baton.run where id = wanted)
     and not exists (select from baton.job_finished where id = wanted and finished_at >= since)
     and not exists (select from baton.run_finished where id = wanted and finished_at >= since) then
    return wanted;
  end if;
  return null;
end $$;

create function baton.outbox_delete_entry() returns trigger language plpgsql as $$
declare
  taken record;
begin
  if new.ids = '{}' or not baton.outbox_is_usable() then return new; end if;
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

create trigger delete_entry before insert on baton.receipt
  for each row when (new.request_id >= 'ffffffff-0000-0000-0000-000000000000') execute function baton.outbox_delete_entry();

-- All that an idle server asks. No row: it takes no entries.
create function baton.outbox_look(own_is_on boolean, default_is_on boolean)
returns table (role text, is_notified boolean, namespaces text[], due_in_ms float8) language plpgsql as $$
declare
  watched_until timestamptz;
begin
  select setting.role into role from baton.outbox_setting as setting where coalesce(own_is_on, is_on, default_is_on);
  if not found or not baton.outbox_is_usable() then return; end if;
  if current_setting('max_prepared_transactions') = '0'
     and baton.outbox_allows('watch', 'select') and baton.outbox_allows('watch', 'update')
     and exists (select from pg_trigger where tgrelid = to_regclass('baton_outbox.entry') and tgname = 'wake' and tgenabled <> 'D') then
    select until into watched_until from baton_outbox.watch;
    if watched_until < now() + interval '5 minutes' then
      update baton_outbox.watch set until = now() + interval '10 minutes' where is_only;
    end if;
  end if;
  is_notified := (watched_until > now()) is true;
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

-- Where an entry is. Looks in the order in which it moves, each time with a new snapshot, and so cannot miss it.
create function baton.outbox_locate(wanted uuid, in_namespace integer, tasks text[], out state text, out detail text)
language plpgsql as $$
declare
  bits bigint := ('x' || substr(wanted::text, 25, 4))::bit(16)::bigint;
  is_usable boolean := baton.outbox_is_usable();
  is_open boolean;
begin
  if is_usable then
    is_open := exists (select from pg_stat_activity where datname = current_database() and backend_xid::text::bigint % 65536 = bits);
    if not is_open and current_setting('max_prepared_transactions') <> '0' then
      is_open := exists (select from pg_prepared_xacts where transaction::text::bigint % 65536 = bits);
    end if;
    select case when due_at is null then 'set_aside' else 'pending' end, error_code into state, detail
      from baton_outbox.entry
     where id = wanted and namespace = (select name from baton.namespace where id = in_namespace)
       and (tasks is null or (kind = 'job' and name = any(tasks)));
    if found then return; end if;
  end if;
  select id into detail from baton.outbox_alias where entry_id = wanted and namespace_id = in_namespace;
  state := case when found then 'alias' when is_open then 'uncommitted' when is_usable then 'gone' else 'unseen' end;
end $$;

-- Also of an outbox that only relays serve. A locked one must not hold up the other risks.
create function baton.outbox_risks(most integer) returns table (risk text, subject text, at timestamptz)
language plpgsql set lock_timeout = '100ms' as $$
begin
  if not baton.outbox_allows('entry', 'select') then return; end if;
  return query
    select line.kind, format('%s (%s, namespace %s)', id, coalesce(error_code, 'not taken'), left(namespace, 200)), created_at
      from (values ('outbox_set_aside', true), ('outbox_waiting', false)) as line(kind, is_aside)
     cross join lateral (
             select id, error_code, namespace, created_at from baton_outbox.entry
              where (due_at is null) = is_aside and (is_aside or created_at < now() - interval '5 minutes')
              limit most) as entry;
exception when lock_not_available then
  return;
end $$;
