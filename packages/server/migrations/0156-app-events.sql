-- App events (ADR 24).

alter table baton.server add column has_app_events boolean not null default false;

-- What an event starts. The id is a hash of namespace, event and target.
create table baton.app_subscription (
  id             uuid    primary key,
  namespace_id   integer not null references baton.namespace,
  is_undeclared  boolean not null default false,
  event          text    not null,
  definition     json    not null,
  source         text,
  source_version text    not null,
  -- Of what its source has declared, the latest last.
  source_hashes  text[]  not null
);

create index app_subscription_event on baton.app_subscription (namespace_id, event);

-- An entry of cancelOn or signalOn. The id is a hash of namespace, workflow and definition.
create table baton.run_rule (
  id            uuid      primary key,
  namespace_id  integer   not null references baton.namespace,
  is_undeclared boolean   not null default false,
  event         text      not null,
  workflow      text      not null,
  definition    json      not null,
  -- Of the workflow's versions that have it.
  program_ids   integer[] not null
);

create index run_rule_event on baton.run_rule (namespace_id, event);

-- The keys of runs that have not succeeded.
create table baton.run_subscription (
  run_id       uuid    not null,
  rule_id      uuid    not null,
  -- The last event before the run had this key.
  after_number bigint  not null,
  -- No event reaches it. A retry looks for those that it has missed.
  is_ended     boolean not null default false,
  -- Null: it cannot be computed.
  key          text    collate "C",
  primary key (run_id, rule_id)
);

create index run_subscription_key on baton.run_subscription (rule_id, key, is_ended);

create table baton.app_event (
  number           bigint      primary key generated always as identity,
  at               timestamptz not null default baton.clock(),
  -- For receipts and stored values.
  uuid             uuid        not null unique,
  namespace_id     integer     not null,
  subscriber_count integer     not null,
  -- It prevents no retry of a run.
  is_dismissed     boolean     not null default false,
  name             text        not null,
  id               text        not null,
  emitted_by       text        not null,
  trace_parent     text,
  payload          text        not null,
  unique (namespace_id, name, id)
);

create index app_event_list on baton.app_event (namespace_id, number);
create index app_event_named on baton.app_event (namespace_id, name, number);
create index app_event_untaken on baton.app_event (namespace_id, number) where subscriber_count = 0;
create index app_event_expiring on baton.app_event (at);

create table baton.app_delivery (
  -- A run gets its pending deliveries in this order.
  number          bigint primary key generated always as identity,
  event_number    bigint not null,
  -- Of an app_subscription or a run_rule.
  subscription_id uuid   not null,
  job_id          uuid,
  run_id          uuid,
  state           text   not null,
  action          text   not null,
  task            text,
  workflow        text,
  signal          text,
  key             text   collate "C",
  error_code      text,
  error           text
);

create index app_delivery_event on baton.app_delivery (event_number, state);
create index app_delivery_key on baton.app_delivery (subscription_id, key, event_number) where key is not null;
create index app_delivery_pending on baton.app_delivery (run_id, number) where state = 'pending';
create index app_delivery_open on baton.app_delivery (state, event_number) where state in ('pending', 'quarantined');
