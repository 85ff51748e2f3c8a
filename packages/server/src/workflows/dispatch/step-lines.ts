/** Moves the lines of limited steps after what no checkpoint tells of: a lost worker, a pause, a resume, a run that has ended. */
import type { LoopParts } from "../../engine/dispatch/loops/due-batches.ts";
import { claimLines, claimLock, type Line } from "../store/step-claim.ts";
import { moveLines } from "../transactions/step-limits.ts";

const LINES_MAX = 50;
/** Until the next pass: within a round over all lines, between two rounds, and while no step waits. */
const REST_MS = { page: 100, round: 500, idle: 5_000 };
const START: Line = { namespace_id: 0, line: "" };

export class StepLines {
  readonly #parts: LoopParts;
  #after = START;
  #nextAtMs = 0;

  constructor(parts: LoopParts) {
    this.#parts = parts;
  }

  /** Does nothing before its time, so another loop can call it in each pass. @returns milliseconds until the next one */
  async passOnce(): Promise<number> {
    if (performance.now() >= this.#nextAtMs) {
      const restMs = await this.#movePage();
      this.#nextAtMs = performance.now() + restMs;
    }
    return Math.max(0, Math.ceil(this.#nextAtMs - performance.now()));
  }

  async #movePage(): Promise<number> {
    const { db, announce, onError } = this.#parts;
    const lines = await claimLines(db, this.#after, LINES_MAX);
    if (lines.length === 0 && this.#after === START) return REST_MS.idle;
    this.#after = lines[LINES_MAX - 1] ?? START;
    for (const [namespaceId, own] of Map.groupBy(lines, (row) => row.namespace_id)) {
      const keys = own.map(({ line }) => line);
      await db
        .transaction(async (tx) => {
          await claimLock(tx, [namespaceId]);
          return moveLines(tx, namespaceId, keys);
        })
        .then(({ effects }) => announce(effects), onError);
    }
    return this.#after === START ? REST_MS.round : REST_MS.page;
  }
}
