-- The tags of app events, and their place in an outbox.

alter table baton.app_event add column tags json;

-- Its place among the entries of an outbox, by that database's clock. A run whose start it has passed gets it later.
alter table baton.app_event add column written_at_ms float8;

drop function baton.server_require_start_options, baton.server_require_shared_order cascade;

-- An older server would give new jobs no turn in an order that limits share, and start those of events without their keys and delays.
create function baton.server_require_admission() returns trigger
  language plpgsql as $$
declare
  shared text := (select min(name) from baton.job_limit where definition->>'sharedAs' is not null);
  subscribed text := (select min(event) from baton.app_subscription where definition->>'options' is not null);
begin
  if shared is not null then
    raise exception 'This server is too old for the shared order of the limit "%". Upgrade it, or delete the limit.', shared;
  end if;
  if subscribed is not null then
    raise exception 'This server is too old for the options of a subscription to "%". Upgrade it, or subscribe without them.', subscribed;
  end if;
  return new;
end $$;
create trigger require_admission before insert on baton.server
  for each row when (not new.has_at_most_once) execute function baton.server_require_admission();
