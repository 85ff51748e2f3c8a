/**
 * Finds the program of a workflow for a run that is about to start. Lookups of the same workflow in one event-loop tick share one
 * statement.
 */
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { TickReads } from "../../../engine/background/dispatch/tick-reads.ts";
import { workflowProgram, type WorkflowProgram } from "../store/workflow.ts";
import type { Programs } from "../transactions/programs.ts";
import type { Program } from "../domain/program.ts";

const REMEMBERED_MAX = 10_000;

export class WorkflowLookup {
  readonly #db: Database;
  readonly #programs: Programs;
  readonly #reads = new TickReads<WorkflowProgram | undefined>();
  readonly #latest = new Map<string, WorkflowProgram | undefined>();

  constructor(db: Database, programs: Programs) {
    this.#programs = programs;
    this.#db = db;
  }

  /**
   * The latest version as this server last read it. Another server may have saved a newer one since, so the transaction that starts a run
   * must confirm it.
   */
  recall(namespaceId: number, name: string): WorkflowProgram | undefined {
    return this.#latest.get(`${namespaceId} ${name}`);
  }

  recallProgram(namespaceId: number, name: string): Program | undefined {
    const latest = this.recall(namespaceId, name);
    return latest && this.#programs.recall(latest.program_id);
  }

  /** The latest version, or a certain one; undefined when there is none. */
  find(
    namespaceId: number,
    name: string,
    version: number | undefined,
  ): Promise<WorkflowProgram | undefined> {
    return this.#reads.read(JSON.stringify([namespaceId, name, version]), () =>
      withRetry(this.#db, async () => {
        const found = await workflowProgram(this.#db, namespaceId, name, version);
        // An optimisation: this fills the program cache. Otherwise each run of a bulk start would read the same new program.
        if (found !== undefined) await this.#programs.read(this.#db, [found.program_id]);
        if (this.#latest.size >= REMEMBERED_MAX) this.#latest.clear();
        if (version === undefined) this.#latest.set(`${namespaceId} ${name}`, found);
        return found;
      }),
    );
  }
}
