-- Functions whose code has removed steps.
create table baton.function_rollout (
  namespace_id  integer not null,
  workflow      text not null,
  removed_steps text[] not null,
  -- Its workers had several code versions when its runs were last woken.
  is_mixed      boolean not null,
  primary key (namespace_id, workflow)
);
