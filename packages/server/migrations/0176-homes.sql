-- One home for each namespace among several installations (ADR 31). All three tables are empty in a single installation.

create table baton.membership (
  is_only boolean primary key default true check (is_only),
  -- Stored before the name, so that a join can be repeated after a crash.
  id uuid not null default gen_random_uuid(),
  -- Null until it has joined.
  name text,
  -- The first installation's id. Null after a join: it takes that of the next one that it reaches.
  first_id uuid
);

-- Only in the first installation.
create table baton.installation (
  name text primary key,
  -- Null: its database is gone for good. Nothing waits for it, and a new database may take its name.
  id uuid,
  public_url text,
  -- The lineage of this database when that installation last reported its homes.
  reported_lineage text
);

-- The first installation decides. The others keep a copy, for its outages and restores.
create table baton.home (
  namespace text collate "C" primary key,
  installation text not null
);

create function baton.namespace_require_home() returns trigger language plpgsql as $$
begin
  if exists (select from baton.membership
              where name is not null and not exists (select from baton.home where namespace = new.name and installation = membership.name)) then
    raise exception 'This installation is not the home of the namespace "%".', new.name;
  end if;
  return new;
end $$;
create trigger require_home before insert on baton.namespace
  for each row execute function baton.namespace_require_home();

-- In the first installation, the trigger above is enough. Elsewhere, an older server would serve "default".
create function baton.server_require_homes() returns trigger language plpgsql as $$
declare
  joined text := (select name from baton.membership where first_id is distinct from id);
begin
  if joined is not null then
    raise exception 'This server is too old for "%", which is one of several installations. Upgrade it, or see "Leave" in docs/installations.md.', joined;
  end if;
  return new;
end $$;
create trigger require_homes before insert on baton.server
  for each row when (not new.has_at_most_once) execute function baton.server_require_homes();
