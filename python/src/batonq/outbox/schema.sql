-- "if not exists" would need the right to create schemas.
do $$
begin
  if to_regnamespace('baton_outbox') is null then
    create schema baton_outbox;
  end if;
end $$;

create table if not exists baton_outbox.entry (
  id          uuid        primary key,
  position    bigint      not null generated always as identity,
  created_at  timestamptz not null default clock_timestamp(),
  namespace   text        not null,
  kind        text        not null,
  -- Of the task or the workflow; for a signal, the id of its run.
  name        text        not null,
  -- JSON as it was written, so that numbers keep all digits.
  input       text        not null constraint input_is_at_most_32_mib check (octet_length(input) <= 33554432),
  options     jsonb       not null constraint options_are_an_object check (jsonb_typeof(options) = 'object'),
  -- Baton accepts this id once. The prefix makes Baton keep its receipt until the relay releases it.
  request_id  uuid        not null default overlay(gen_random_uuid()::text placing 'ffffffff' from 1)::uuid,
  attempts    integer     not null default 0,
  -- When a relay may take the entry. Null: it is set aside.
  due_at      timestamptz default clock_timestamp(),
  error_code  text,
  error       text,
  debounce_id text generated always as (namespace || ' ' || kind || ' ' || name || ' ' || (options #>> '{debounce,key}')) stored
);

-- Until when a server in this database listens for new entries.
create table if not exists baton_outbox.watch (
  is_only boolean     primary key default true check (is_only),
  until   timestamptz not null default '-infinity'
);
insert into baton_outbox.watch (is_only) select true where not exists (select from baton_outbox.watch);

-- NOTIFY serialises commits, and a transaction that has used it cannot be prepared.
create or replace function baton_outbox.wake() returns trigger language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  if current_setting('max_prepared_transactions') = '0' and exists (select from baton_outbox.watch where until > now()) then
    perform pg_notify('baton', json_build_object('server', 0, 'outbox', array[left(new.namespace, 200)])::text);
  end if;
  return null;
end $$;

-- Each change locks the table, also with "if not exists".
do $$
begin
  if not exists (select from pg_constraint where conrelid = 'baton_outbox.entry'::regclass and conname = 'kind_is_known') then
    alter table baton_outbox.entry
      drop constraint if exists kind_is_job_or_run,
      add constraint kind_is_known check (kind in ('job', 'run', 'signal'));
  end if;
  if to_regclass('baton_outbox.entry_request') is null then
    drop trigger if exists wake on baton_outbox.entry;
    create trigger wake after insert on baton_outbox.entry for each row execute function baton_outbox.wake();
    create index if not exists entry_due on baton_outbox.entry (namespace, (attempts > 0), due_at) where due_at is not null;
    create index if not exists entry_debounced on baton_outbox.entry (debounce_id, position) where debounce_id is not null;
    create index entry_request on baton_outbox.entry (request_id);
    if current_setting('max_prepared_transactions') = '0' then
      perform pg_notify('baton', '{"server": 0, "outbox": []}');
    end if;
  end if;
  if to_regclass('baton_outbox.entry_line') is null then
    -- The default, pglz, takes longer than all the rest of a large entry. The stronger lock comes first, or it could deadlock.
    begin
      execute 'alter table baton_outbox.entry alter input set compression lz4, alter options set compression lz4';
    exception when feature_not_supported or syntax_error then
      alter table baton_outbox.entry alter input set storage external, alter options set storage external;
    end;
    -- With "due_at is not null", claims could take this index for entry_due, and sort the whole backlog.
    create index entry_line on baton_outbox.entry (namespace, position) where isfinite(due_at);
  end if;
  if to_regclass('baton_outbox.entry_quarantined') is null then
    create index entry_quarantined on baton_outbox.entry (namespace, position) where due_at is null;
  end if;
end $$;

-- The results of ctx.transaction, by the idempotency keys of their steps.
create table if not exists baton_outbox.step_result (
  key        text        primary key,
  created_at timestamptz not null default clock_timestamp(),
  -- JSON, or empty for none. Null: a compensation has blocked the key.
  result     text
);

create or replace function baton_outbox.enqueue(
  kind text, name text, input anycompatible default null::text, options jsonb default '{}', namespace text default null
) returns uuid language plpgsql as $$
declare
  stored text := coalesce(input::text, 'null')::json::text;
  -- With a second dollar before it, this is plain text in the stored form of an input.
  reference constant text := '[$][{]secret[.][^{}"\\[:space:]]+[}]';
  micros bigint := extract(epoch from clock_timestamp()) * 1000000;
  -- A UUIDv8: the time, 16 bits of the transaction's id, and 32 random bits.
  entry_id uuid := lpad(to_hex(micros / 1000), 12, '0') || '8000' || to_hex(32768 + mod(micros, 1000))
    || lpad(to_hex(mod(pg_current_xact_id()::text::bigint, 65536)), 4, '0') || left(gen_random_uuid()::text, 8);
begin
  -- Entries with one debounce_id are relayed in order.
  if kind = 'signal' then
    options := coalesce(options, '{}') || '{"debounce": {"key": ""}}';
  elsif kind = 'job' then
    if options ->> 'uniqueKey' is not null then
      options := '{"uniqueScope": "task"}' || jsonb_strip_nulls(options);
    end if;
    -- The SDKs of 0.5 send the stored form without fillSecrets, as text and with a namespace. Other callers may do the same with users' text.
    if options ->> 'fillSecrets' is null and namespace is not null and pg_typeof(input) = 'text'::regtype then
      if stored ~ ('[^$]' || reference) then
        raise 'Cannot tell whether the input refers to a secret or only has such text. Set the option fillSecrets to true or false, or upgrade the SDK that wrote this job.';
      end if;
    elsif options -> 'fillSecrets' is distinct from 'true' then
      -- Any JSON library would turn an escaped spelling, such as that of the dollar sign, into a reference.
      if stored ~ '\\u00[2-7]' then
        stored := case when stored::jsonb::text ~ reference then stored::jsonb::text else stored end;
      end if;
      stored := regexp_replace(stored, reference, '$\&', 'g');
    end if;
    options := options - 'fillSecrets';
  end if;
  insert into baton_outbox.entry (id, namespace, kind, name, input, options)
  values (entry_id, coalesce(namespace, 'default'), kind, name, stored, jsonb_strip_nulls(coalesce(options, '{}')));
  return entry_id;
end $$;

-- An event is stored as a run of this name. Relays and servers read it as the kind "event".
create or replace function baton_outbox.emit(
  name text, payload anycompatible default null::text, id text default null, namespace text default 'default', tags text[] default null
) returns uuid language plpgsql as $$
begin
  return baton_outbox.enqueue('run', '*app event', payload,
    jsonb_build_object('correlationId', name, 'idempotencyKey', id, 'tags', tags), namespace);
end $$;
