-- Settings of the whole installation, by the names of their variables (ADR 28).

create table baton.setting (
  name       text        primary key,
  -- Empty: the default. Null: an earlier release may have been given one, which it did not store.
  value      text,
  -- Of a null: the history was longer than the default would have left it.
  is_longer  boolean     not null default false,
  changed_at timestamptz not null default baton.clock(),
  changed_by text
);

-- What each server states itself.
create table baton.server_setting (
  server    text        primary key,
  stated    jsonb       not null,
  stated_at timestamptz not null default baton.clock()
);

insert into baton.setting (name, is_longer)
select name,
       -- Two days of slack: a server's last pass can be from before midnight.
       exists (select from pg_inherits
                where inhparent = parent::regclass
                  and to_date(substring(inhrelid::regclass::text from '_([0-9]{8})$'), 'YYYYMMDD') + days + 2
                      <= (select max(renewed_at) at time zone 'UTC' from baton.server)::date)
  from (values ('BATON_RETENTION_FINISHED_DAYS', 'baton.job_ended', 7),
               ('BATON_RETENTION_DEAD_DAYS', 'baton.job_dead', 30),
               ('BATON_AUDIT_DAYS', 'baton.audit', 90)) as retention(name, parent, days)
 where exists (select from baton.server);

-- The migration shared-outbox has also stored "off", but only in a database that servers had used.
insert into baton.setting (name, value)
select 'BATON_OUTBOX', 'off'
  from baton.outbox_setting, baton.migration as first, baton.migration as shared
 where not is_on and first.number = 1 and shared.number = 152 and shared.applied_at < first.applied_at + interval '10 minutes'
   and not exists (select from baton.server where started_at < shared.applied_at);
