-- One path for every job (ADR 25).

-- Of a signal from an app event. A run that has got another key for this rule must not read it.
alter table baton.run_message add column rule_id uuid, add column rule_key text collate "C";

-- Sessions compress with lz4. A PostgreSQL without it has only pglz, which takes longer than the write.
do $$
begin
  if not exists (select from pg_settings where name = 'default_toast_compression' and 'lz4' = any(enumvals)) then
    alter table baton.job alter column input set storage external;
    alter table baton.job_finished alter column input set storage external;
  end if;
end $$;

-- The job_id of a quarantined start names the turn that it holds. A trigger passes it on, because older servers retry and dismiss events too.
create function baton.delivery_pass_turn() returns trigger
  language plpgsql as $$
declare
  held bigint;
begin
  if new.state = 'quarantined' then
    new.job_id := old.job_id;
    return new;
  end if;
  with gone as (delete from baton.job_turn where job_id = old.job_id returning position)
  select min(position) into held from gone;
  if new.state = 'delivered' and held is not null then
    update baton.job_turn set position = held where job_id = new.job_id;
  end if;
  return new;
end $$;
create trigger pass_turn before update on baton.app_delivery
  for each row when (old.state = 'quarantined' and old.job_id is not null) execute function baton.delivery_pass_turn();

-- An older server would start jobs without their keys and delays.
create function baton.server_require_start_options() returns trigger
  language plpgsql as $$
declare
  subscribed text := (select min(event) from baton.app_subscription where definition->>'options' is not null);
begin
  if subscribed is not null then
    raise exception 'This server is too old for the options of a subscription to "%". Upgrade it, or subscribe without them.', subscribed;
  end if;
  return new;
end $$;
create trigger require_start_options before insert on baton.server
  for each row when (not new.has_at_most_once) execute function baton.server_require_start_options();
