/**
 * This server's cache of journals, which lets most decisions about an interpreted run read no entries.
 *
 * Each decision makes a new stamp, and stores it both in the run's state and with the cached journal. A decision uses a cached journal only
 * if the two stamps are equal. They differ after a rollback, and after a decision on another server. An outdated journal would make the
 * interpreter start a task twice, or wait for one that was never started.
 */
import { randomUUID } from "node:crypto";

import type { Db } from "../../../db/db.ts";
import { Journal, type EntryHeader } from "../domain/journal.ts";
import type { Program } from "../../definitions/domain/program.ts";
import { entryList } from "../store/run-entry.ts";
import type { RunRow } from "../../runs/store/run.ts";

type KnownRun = Pick<
  RunRow,
  "id" | "namespace_id" | "workflow" | "workflow_version" | "correlation_id"
>;

interface Kept {
  readonly stamp: string;
  readonly journal: Journal;
  readonly characters: number;
  /** What `ofJob` returns about the run. Absent if the journal was only loaded, and this server has not decided about the run since. */
  readonly run?: { readonly row: KnownRun; readonly program: Program };
}

const KEPT_CHARACTERS_MAX = 32 * 1024 * 1024;

export class Journals {
  /** The least recently used first. */
  readonly #kept = new Map<string, Kept>();
  readonly #prefix = randomUUID().slice(-12);
  #stampCount = 0;
  #characters = 0;

  /**
   * Reads, in one statement, the journals of locked runs that are missing from the cache or outdated. This is an optimisation: `take`
   * compares the stamps again, and would read each such journal by itself.
   */
  async load(tx: Db, rows: readonly RunRow[]): Promise<void> {
    const stale = rows.flatMap(({ id, state: { journal } }) =>
      journal === undefined || this.#kept.get(id)?.stamp === journal.stamp
        ? []
        : [{ id, stamp: journal.stamp }],
    );
    if (stale.length === 0) return;
    const entries = await entryList(
      tx,
      stale.map(({ id }) => id),
    );
    for (const { id, stamp } of stale) {
      this.#add(id, { stamp, journal: new Journal(entries.get(id) ?? []) });
    }
  }

  /**
   * Removes the journal of a locked run from the cache, for a decision that changes it. If the decision throws, the half-changed journal is
   * not put back, although the run's stamp is unchanged.
   */
  async take(tx: Db, { id, state }: RunRow): Promise<Journal> {
    const kept = this.#remove(id);
    if (state.journal === undefined) return new Journal([]);
    if (kept?.stamp === state.journal.stamp) return kept.journal;
    // The cache may have evicted the journal since `load`.
    return new Journal((await entryList(tx, [id])).get(id) ?? []);
  }

  /** Keeps a journal after a decision. @returns the stamp for the run's state */
  keep(row: KnownRun, program: Program, journal: Journal, isOver: boolean): string {
    this.#stampCount += 1;
    const stamp = `${this.#prefix}${this.#stampCount}`;
    const { id, namespace_id, workflow, workflow_version, correlation_id } = row;
    const known = { id, namespace_id, workflow, workflow_version, correlation_id };
    if (!isOver) this.#add(id, { stamp, journal, run: { row: known, program } });
    return stamp;
  }

  /**
   * The cached entry that has this job, without asking the database. No stamp is compared: a matching job id shows that the entry is the
   * one for which the job was started.
   */
  ofJob(
    runId: string,
    number: number,
    jobId: string,
  ): (NonNullable<Kept["run"]> & { readonly head: EntryHeader }) | undefined {
    const { journal, run } = this.#kept.get(runId) ?? {};
    const head = journal?.head(number);
    return run !== undefined && head?.jobId === jobId ? { ...run, head } : undefined;
  }

  #add(id: string, kept: Omit<Kept, "characters">): void {
    this.#remove(id);
    const { characters } = kept.journal;
    // Eviction bounds the server's memory, and only costs the evicted runs a read. A journal that exceeds the bound by itself evicts all
    // others, and is still kept.
    for (const oldest of this.#kept.keys()) {
      if (this.#characters + characters <= KEPT_CHARACTERS_MAX) break;
      this.#remove(oldest);
    }
    this.#kept.set(id, { ...kept, characters });
    this.#characters += characters;
  }

  #remove(id: string): Kept | undefined {
    const kept = this.#kept.get(id);
    this.#kept.delete(id);
    this.#characters -= kept?.characters ?? 0;
    return kept;
  }
}
