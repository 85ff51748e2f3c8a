/** Brings a used database back to the state of its template, which costs far less than a new clone and new connections. */
import type { Db } from "../src/db/db.ts";
import { sql } from "../src/db/sql.ts";

/**
 * Run in a template: remembers its rows, sequences and clock in the schema `test`. Objects of users have ids from 16384 on.
 */
export const ADD_RESET = sql`
  create schema test;
  create table test.first_rows (relation regclass primary key, rows json not null);
  create table test.first_state (fingerprint text, clock text, sequences text);

  create function test.tables() returns setof regclass language sql stable as $$
    select oid::regclass from pg_class
     where relnamespace = 'baton'::regnamespace and relkind = 'r' and pg_relation_size(oid, 'main') > 0
       -- Written anew, its row would tell of a restore.
       and oid <> 'baton.origin'::regclass $$;

  -- Changes with the schema, the statistics and the settings.
  create function test.fingerprint() returns text language sql stable as $$
    select concat_ws(' ',
      (select sum(hashtext(concat(oid, relname, relacl, reloptions, relrowsecurity, relreplident, case relkind when 'r' then reltuples end)))
         from pg_class where oid >= 16384 and relnamespace <> 'test'::regnamespace),
      (select sum(hashtext(concat(attname, atttypid, attnotnull, atthasdef))) from pg_attribute where attrelid >= 16384 and attnum > 0),
      (select sum(oid::bigint) from pg_constraint where oid >= 16384),
      (select sum(hashtext(concat(oid, tgenabled))) from pg_trigger),
      (select sum(hashtext(proname || prosrc)) from pg_proc where oid >= 16384),
      baton.origin_id(),
      (select count(*) from pg_statistic),
      (select count(*) from pg_namespace),
      (select count(*) from pg_publication),
      (select count(*) from pg_db_role_setting),
      (select count(*) from pg_locks where locktype = 'advisory' and database = (select oid from pg_database where datname = current_database()))) $$;

  create function test.reset() returns boolean language plpgsql as $$
  declare
    first test.first_state := (select state from test.first_state as state);
    used regclass;
    seed test.first_rows;
  begin
    perform pg_terminate_backend(pid, 5000) from pg_stat_activity
      where datname = current_database() and backend_type = 'client backend' and application_name <> 'test';
    if pg_get_functiondef('baton.clock'::regproc) <> first.clock then
      execute first.clock;
      drop table if exists baton.stopped_clock;
    end if;
    if test.fingerprint() <> first.fingerprint then
      return false;
    end if;
    -- No triggers, and no foreign keys.
    set local session_replication_role = replica;
    for used in select test.tables() loop
      -- Deleted rows keep their pages, and many of those would change plans. Truncating makes all connections plan anew.
      execute format(case when pg_relation_size(used) > 64 * 1024 then 'truncate %s cascade' else 'delete from only %s' end, used);
    end loop;
    for seed in select * from test.first_rows loop
      execute format('insert into %s overriding system value select * from json_populate_recordset(null::%1$s, $1)', seed.relation)
        using seed.rows;
    end loop;
    execute first.sequences;
    return true;
  end $$;

  do $$
  declare
    used regclass;
    calls text[];
    one text;
  begin
    for used in select test.tables() loop
      execute format('insert into test.first_rows select $1, json_agg(one) from only %s as one having count(*) > 0', used) using used;
    end loop;
    for used in select seqrelid from pg_sequence loop
      execute format('select format(''setval(%%L, %%s, %%L)'', $1, last_value, is_called) from %s', used) into one using used;
      calls := calls || one;
    end loop;
    insert into test.first_state
    values (test.fingerprint(), pg_get_functiondef('baton.clock'::regproc), 'select ' || array_to_string(calls, ', '));
  end $$`;

/** @returns false when a test has changed more than rows and the clock; the database must then be dropped */
export async function resetDatabase(db: Db): Promise<boolean> {
  return db.query<{ is_reset: boolean }>(sql`select test.reset() as is_reset`).then(
    ([row]) => row?.is_reset === true,
    // Tests make databases read-only, for example.
    () => false,
  );
}
