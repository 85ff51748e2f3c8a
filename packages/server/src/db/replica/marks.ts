/**
 * A mark is the primary's position, written as a row. A standby replays commits in order, so a snapshot that has the mark has every
 * earlier commit of this very primary. A WAL position would not prove that: see docs/adr/0030-a-standby-proves-that-it-is-current.md.
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";

import { sql, type Db } from "../sql.ts";

/** Bounds the commits that reads cost the primary. A lone read does not wait. */
const INTERVAL_MS_MIN = 10;
/** After this many marks, a new row is used. A long snapshot keeps all versions of a row, and each lookup would walk through them. */
const SERIES_LENGTH = 1_000;

export interface Mark {
  readonly series: string;
  /** Counted by this process: after a restore, the database would give a number twice. */
  readonly number: number;
  /** Monotonic. */
  readonly sentAtMs: number;
}

export class Marks {
  readonly #primary: Db;
  #last: Mark = { series: "", number: SERIES_LENGTH, sentAtMs: -Infinity };
  #written: Promise<unknown> = Promise.resolve();
  #unsent: Promise<Mark> | undefined;

  constructor(primary: Db) {
    this.#primary = primary;
  }

  /** Callers share a mark only until it is sent: one that is under way may be older than their last write. */
  next(): Promise<Mark> {
    if (this.#unsent === undefined) {
      this.#unsent = this.#written.then(() => this.#write());
      this.#written = this.#unsent.catch(() => undefined);
    }
    return this.#unsent;
  }

  async #write(): Promise<Mark> {
    const last = this.#last;
    const earlyMs = last.sentAtMs + INTERVAL_MS_MIN - performance.now();
    if (earlyMs > 0) await sleep(earlyMs);
    this.#unsent = undefined;
    const number = (last.number % SERIES_LENGTH) + 1;
    const series = number === 1 ? randomUUID() : last.series;
    this.#last = { series, number, sentAtMs: performance.now() };
    await markPut(this.#primary, this.#last);
    return this.#last;
  }
}

/**
 * Waits for synchronous standbys, as every change does. Otherwise, while they are down, lists would show commits that the primary
 * still hides, and that a failover can lose.
 */
async function markPut(primary: Db, { series, number }: Mark): Promise<void> {
  await primary.query(
    sql`
    with pruned as (
      delete from baton.read_mark
       where ${number === 1}::boolean
         and series = any(array(select series from baton.read_mark
                                 where written_at < now() - interval '10 minutes'
                                 order by series
                                   for update skip locked))
    )
    insert into baton.read_mark (series, number)
    values (${series}, ${number})
    on conflict (series) do update set number = greatest(read_mark.number, excluded.number), written_at = excluded.written_at`,
    "read_mark_put",
  );
}

export interface Sighting {
  readonly isStandby: boolean;
  /** Of the mark or a later one, by the clock of this database server. Null: it is not there. */
  readonly ageMs: number | null;
}

/** In a logical replica `origin_id()` is null, so the mark does not count there: such a replica could have it and lack other tables. */
export async function markFind(tx: Db, { series, number }: Mark): Promise<Sighting | undefined> {
  const [row] = await tx.query<Sighting>(sql`
    select pg_is_in_recovery() as "isStandby",
           (select date_part('epoch', clock_timestamp() - written_at) * 1000
              from baton.read_mark
             where series = ${series} and number >= ${number} and baton.origin_id() is not null) as "ageMs"`);
  return row;
}
