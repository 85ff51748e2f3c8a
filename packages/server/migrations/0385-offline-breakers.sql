-- The circuit breakers of limit keys. A key has a row only from its first failure until it has recovered. `key` is that of
-- `baton.limit_key` for jobs, and that of `baton.step_limit_key` for steps. engine/limits/domain/breaker.ts describes `state`.
create table baton.breaker (
  key text collate "C" not null,
  namespace_id integer not null,
  state jsonb not null,
  updated_at timestamptz not null default baton.clock(),
  primary key (key, namespace_id)
);

-- Under a rate of tokens, the permits of a key's running jobs can add up to more than an integer holds.
alter table baton.limit_key alter column in_use type bigint;
