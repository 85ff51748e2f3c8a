-- The lease times of the cluster. Every server reads them with each renewal.
create table baton.lease_setting (
  is_only         boolean not null default true primary key check (is_only),
  server_lease_ms integer not null default 5000 check (server_lease_ms between 2000 and 600000),
  -- Of workers that ask for none.
  worker_lease_ms integer not null default 7000 check (worker_lease_ms between 2000 and 600000)
);
insert into baton.lease_setting default values;

-- The server is declared dead after this time without renewal. Older servers always count on the default.
alter table baton.server add column lease_ms integer not null default 5000;
