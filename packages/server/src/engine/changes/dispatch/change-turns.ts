/**
 * Bounds how many connections the changes and deletions of single jobs use together. Each such call is a transaction, so a burst of them
 * would otherwise take the whole pool, and submits, leases and outcomes would time out behind it.
 */
import { AppError } from "../../../base/errors.ts";
import { DATABASE_WAIT_MS_MAX } from "../../../base/limits.ts";
import { CallerTurns } from "../../../base/memory/caller-turns.ts";

/** The rest of the pool stays free for dispatch. */
const POOL_SHARE = 1 / 4;

export class ChangeTurns {
  readonly #turns: CallerTurns;
  readonly #waitMsMax: number;

  /** @param poolSize absent: one call runs at a time */
  constructor(poolSize = 0, waitMsMax: number = DATABASE_WAIT_MS_MAX) {
    this.#turns = new CallerTurns(Math.max(1, Math.floor(poolSize * POOL_SHARE)));
    this.#waitMsMax = waitMsMax;
  }

  /** @returns the turn, to be disposed when the call ends @throws AppError resource_exhausted if the wait takes too long */
  async enter(caller: string): Promise<Disposable> {
    const turn = await this.#turns.wait({ caller, weight: 1, waitMsMax: this.#waitMsMax });
    if (turn !== undefined) return turn;
    const message =
      "Too many changes and deletions of single jobs are waiting, so this call has changed nothing. Try again, or use a bulk change.";
    throw new AppError("resource_exhausted", message);
  }
}
