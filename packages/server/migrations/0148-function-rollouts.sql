-- Functions whose new code has removed steps, while workers of several code versions still serve them.
create table baton.function_rollout (
  namespace_id  integer not null,
  workflow      text not null,
  removed_steps text[] not null,
  primary key (namespace_id, workflow)
);
