/** Keeps jobs running that outlast a lease. Short jobs finish before a fault can take their leases, and so would not show that loss. */
import type { Client } from "@baton/sdk";

import { Background } from "../background.ts";
import type { Failures } from "../failures.ts";
import { LOAD_TASK, type LoadInput } from "../load-job.ts";
import type { Acknowledged } from "../load.ts";

/** Apart from the numbers of all other jobs of the load. */
const NUMBERS_FROM = 2_000_000_000;
/** Twice a lease. With one job a second, about 15 are running at any time. */
const DURATION_MS = 15_000;
const INTERVAL_MS = 1_000;

export class LongJobs {
  readonly acknowledged: Acknowledged[] = [];
  readonly #client: Client;
  readonly #tag: string;
  readonly #failures: Failures;
  readonly #background = new Background();

  constructor(options: {
    readonly client: Client;
    readonly tag: string;
    readonly failures: Failures;
  }) {
    ({ client: this.#client, tag: this.#tag, failures: this.#failures } = options);
  }

  start(): void {
    this.#background.add(this.#run());
  }

  stop(): Promise<void> {
    return this.#background.stop();
  }

  async #run(): Promise<void> {
    let number = NUMBERS_FROM;
    // The first fault comes at once, and must find some running.
    for (; number < NUMBERS_FROM + DURATION_MS / INTERVAL_MS; number += 1)
      this.#background.add(this.#submit(number));
    for (; await this.#background.sleep(INTERVAL_MS); number += 1)
      this.#background.add(this.#submit(number));
  }

  async #submit(number: number): Promise<void> {
    const input: LoadInput = { number, durationMs: DURATION_MS, isFailingOnce: false };
    const job = await this.#failures.tolerate(
      this.#client.enqueue(LOAD_TASK, input, { tags: [this.#tag] }),
    );
    if (job !== undefined)
      this.acknowledged.push({ jobId: job.id, number, idempotencyKey: undefined });
  }
}
