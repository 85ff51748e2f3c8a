/**
 * Decides which workers a draining server still accepts, while another server is in service.
 *
 * The SDKs try another address after a goodbye or an error. So a worker that comes back has probably found no other server. If it were
 * refused, it could not deliver its results, and its jobs would run again when this server stops. A newcomer without jobs is refused each
 * time, or a server that was reported as safe to stop would get new work.
 */
import { AppError } from "../../../base/errors.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { refusalNote } from "../../cluster/store/refusal.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import { workerBelongsTo } from "../../workers/store/worker.ts";

/** How long tries are remembered. The SDKs wait at most 10 s between two. */
const MEMORY_MS = 60_000;

const MESSAGE =
  "The server is drained, and accepts no new workers. Connect to another server, or end the drain with `baton cluster undrain`.";

interface DrainGateOptions {
  readonly db: Database;
  readonly serverId: () => number;
  readonly now: () => number;
}

export class DrainGate {
  readonly #options: DrainGateOptions;
  /** How often each newcomer has tried to connect, by its id. */
  readonly #tryCounts = new Map<string, number>();
  #countedSinceMs = -Infinity;

  constructor(options: DrainGateOptions) {
    this.#options = options;
  }

  /** Accepts this server's own workers at once, and a newcomer with running jobs at its second try. @throws AppError unavailable */
  async admit(namespaceId: number, { instance, name, held }: WorkerHello): Promise<void> {
    const { db, serverId } = this.#options;
    if (await withRetry(db, () => workerBelongsTo(db, serverId(), namespaceId, instance))) return;
    const tryCount = this.#countTry(instance);
    if (held.length > 0 && tryCount > 1) return;
    // A first try is not recorded, because a worker with several addresses picks one at random.
    if (tryCount === 2) {
      const refusal = { name, code: "unavailable", message: MESSAGE };
      await withRetry(db, () => refusalNote(db, namespaceId, refusal));
    }
    throw new AppError("unavailable", MESSAGE);
  }

  #countTry(instance: string): number {
    const nowMs = this.#options.now();
    if (nowMs - this.#countedSinceMs > MEMORY_MS) {
      this.#tryCounts.clear();
      this.#countedSinceMs = nowMs;
    }
    const count = (this.#tryCounts.get(instance) ?? 0) + 1;
    this.#tryCounts.set(instance, count);
    return count;
  }
}
