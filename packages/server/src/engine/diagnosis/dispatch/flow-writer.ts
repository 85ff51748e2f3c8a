/**
 * Writes how many jobs have arrived and ended on this server, and which tasks have lost attempts.
 *
 * Each count is added once. A write that has failed is repeated under the same number, because it may have been committed. If the process
 * ends before its last write, its row in `baton.count_writer` stays, and readers then say that the period is incomplete.
 */
import { randomUUID } from "node:crypto";

import type { Db } from "../../../db/db.ts";
import type { Flow, JobTally } from "../../outcomes/dispatch/job-tally.ts";
import { incidentNoteTasks } from "../../risks/store/risk.ts";
import { countWriterDelete, type CountWrite } from "../store/count-writer.ts";
import { jobMinuteAdd } from "../store/job-minute.ts";

interface FlowWrite extends CountWrite {
  readonly flows: readonly Readonly<Flow>[];
}

export class FlowWriter {
  readonly #db: Db;
  readonly #tally: Pick<JobTally, "takeFlows">;
  readonly #serverId: () => number;
  readonly #writerId = randomUUID();
  #latest: FlowWrite | undefined;
  #unconfirmed: FlowWrite | undefined;

  constructor(db: Db, tally: Pick<JobTally, "takeFlows">, serverId: () => number) {
    this.#db = db;
    this.#tally = tally;
    this.#serverId = serverId;
  }

  /** The first pass registers this process, so it must come before the first job. Later passes send nothing while the server is idle. */
  async passOnce(): Promise<void> {
    while (this.#unconfirmed !== undefined) await this.#send(this.#unconfirmed);
    const flows = this.#tally.takeFlows();
    const serverId = this.#serverId();
    if (flows.length === 0 && serverId === this.#latest?.serverId) return;
    const number = (this.#latest?.number ?? 0) + 1;
    const write = { writerId: this.#writerId, serverId, number, flows };
    this.#latest = write;
    this.#unconfirmed = write;
    await this.#send(write);
  }

  /** Writes the last counts, and records that none are missing. No job may end on this server afterwards. Safe to repeat. */
  async close(): Promise<void> {
    await this.passOnce();
    await countWriterDelete(this.#db, this.#writerId);
  }

  async #send(write: FlowWrite): Promise<void> {
    const lostIn = write.flows.filter(({ lostCount }) => lostCount > 0).map(({ laneId }) => laneId);
    await incidentNoteTasks(this.#db, "attempt_lost", lostIn);
    const nowMs = performance.now();
    const flows = write.flows.map(({ succeededAtMs, ...flow }) => ({
      ...flow,
      succeededAgoMs: succeededAtMs === undefined ? undefined : nowMs - succeededAtMs,
    }));
    await jobMinuteAdd(this.#db, flows, write);
    if (this.#unconfirmed === write) this.#unconfirmed = undefined;
  }
}
