import { OUTBOX_SQL } from "@baton/sdk";

/** The library's tables. The outbox has the jobs that a transaction submits, and the results of `ctx.transaction`. */
export const TABLES: string = `${OUTBOX_SQL}
  create table photo (
    library text, file text, state text not null default 'pending', reason text, thumbnail bytea,
    primary key (library, file));
  create table storage (library text primary key, bytes integer not null);`;
