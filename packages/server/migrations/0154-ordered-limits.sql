-- The unfinished and the blocking jobs of each key of an ordered limit. See engine/store/limits/turn.ts.
create table baton.job_turn (
  job_id uuid not null,
  position bigint not null,
  is_dead boolean not null default false,
  key text collate "C" not null,
  primary key (job_id, key)
) with (autovacuum_vacuum_scale_factor = 0.02);
create index job_turn_order on baton.job_turn (key, position, job_id);
create index job_turn_dead on baton.job_turn (key) where is_dead;

alter table baton.server add column keeps_order boolean not null default false;

-- An older server would start ordered jobs in any order.
create function baton.server_require_order() returns trigger
  language plpgsql as $$
declare
  ordered text := (select min(name) from baton.job_limit where definition->>'ordered' = 'true');
begin
  if ordered is not null then
    raise exception 'This server is too old for the ordered limit "%". Upgrade it, or delete the limit.', ordered;
  end if;
  return new;
end $$;
create trigger require_order before insert on baton.server
  for each row when (not new.keeps_order) execute function baton.server_require_order();
