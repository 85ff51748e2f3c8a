-- The subscriptions that have left the code, and the events that they have missed. They have tables of their own, because servers of
-- release 0.4 deliver to every row of app_subscription.

-- The subscription is inactive while it has no row in app_subscription.
create table baton.app_subscription_gap (
  subscription_id uuid primary key,
  began_at timestamptz not null default baton.clock(),
  -- When a server of this release has found the subscription active again.
  ended_at timestamptz,
  -- An operator has given up the missed events up to this number.
  dismissed_up_to bigint not null default 0,
  namespace_id integer not null,
  applies_when_full boolean not null,
  -- Older code has displaced it, and nothing has replaced it. If it returns soon, its worker has only restarted.
  may_be_restart boolean not null,
  is_replaying boolean not null default false,
  event text not null,
  -- As in manifest_target.
  target text not null,
  -- The subscription that became active in its place, as text for an operator.
  replacement text
);
create index app_subscription_gap_event on baton.app_subscription_gap (namespace_id, event);

create table baton.app_missed (
  subscription_id uuid not null,
  event_number bigint not null,
  primary key (subscription_id, event_number)
);
create index app_missed_event on baton.app_missed (event_number);

-- When older code has last displaced a `cancelOn` or `signalOn`, and the last event before that.
alter table baton.run_rule add column displaced_at timestamptz, add column displaced_after bigint;
