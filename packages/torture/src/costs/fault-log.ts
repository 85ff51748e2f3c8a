/** What each fault cost: the jobs that ran again, and the time until the cluster worked again. */
import { setTimeout as sleep } from "node:timers/promises";

import type { Client } from "@baton/sdk";

import { Failures } from "../failures.ts";
import type { Faults, Victims } from "../faults.ts";
import { TICK_TASK } from "../load-job.ts";
import type { Repeat } from "./repeats.ts";

export interface FaultCost {
  readonly kind: string;
  /** Since the start of the torture. */
  readonly atMs: number;
  /** Attempts that were given up from the fault's start until shortly after the recovery. Those of overlapping faults count for each. */
  readonly repeatCount: number;
  /** How many of the attempts in `repeatCount` ran on a healthy worker. */
  readonly healthyRepeatCount: number;
  /** From the fault's start until the last of these jobs started again. Absent: none did. */
  readonly lastRepeatMs: number | undefined;
  /** From its end until a new job had succeeded and all workers were connected. Absent: the cluster did not recover in time. */
  readonly recoveryMs: number | undefined;
  /** What the fault itself has measured. */
  readonly remark: string | undefined;
}

export interface FaultLogOptions {
  readonly client: Client;
  readonly victims: Pick<Victims, "workers" | "isHurt">;
  /** Lets the next fault wait until this one can have no further effects, so that each has its own figures. */
  readonly isIsolated: boolean;
}

interface Inflicted extends Pick<FaultCost, "kind" | "recoveryMs" | "remark"> {
  /** Unix time. */
  readonly fromMs: number;
  readonly recoveredAtMs: number;
}

/** A lease that was last renewed at the recovery has expired by then, and its jobs have started again. */
const AFTERMATH_MS = 10_000;
const RECOVERY_MS_MAX = 180_000;
const POLL_MS = 100;

export class FaultLog {
  readonly #options: FaultLogOptions;
  readonly #inflicted: Promise<Inflicted>[] = [];
  readonly #failures = new Failures();
  readonly #startedAtMs = Date.now();

  constructor(options: FaultLogOptions) {
    this.#options = options;
  }

  /** The same faults, which are noted here whenever they happen. */
  watching(faults: Faults): Faults {
    return new Map(
      [...faults].map(([kind, { parts, inflict }]) => [
        kind,
        {
          parts,
          inflict: async (fault) => {
            let fromMs = Date.now();
            const onPrepared = (): void => void (fromMs = Date.now());
            const remark = (await inflict({ ...fault, onPrepared })) ?? undefined;
            const recovering = this.#recover().then((recoveryMs) => ({
              ...{ kind, fromMs, remark, recoveryMs },
              recoveredAtMs: Date.now(),
            }));
            this.#inflicted.push(recovering);
            if (this.#options.isIsolated) await recovering.then(() => sleep(AFTERMATH_MS));
          },
        },
      ]),
    );
  }

  /** Resolves when the recovery from each fault has been measured. */
  async settled(): Promise<void> {
    await Promise.all(this.#inflicted);
  }

  /** In the order in which the faults began. */
  async costs(repeats: readonly Repeat[]): Promise<readonly FaultCost[]> {
    const inflicted = (await Promise.all(this.#inflicted)).sort((a, b) => a.fromMs - b.fromMs);
    return inflicted.map(({ fromMs, recoveredAtMs, ...rest }) => {
      const own = repeats.filter(
        ({ givenUpAtMs }) => fromMs <= givenUpAtMs && givenUpAtMs <= recoveredAtMs + AFTERMATH_MS,
      );
      const lastAtMs = own.reduce((last, { repeatedAtMs }) => Math.max(last, repeatedAtMs), 0);
      return {
        ...rest,
        atMs: fromMs - this.#startedAtMs,
        repeatCount: own.length,
        healthyRepeatCount: own.filter(({ wasHealthy }) => wasHealthy).length,
        lastRepeatMs: own.length === 0 ? undefined : lastAtMs - fromMs,
      };
    });
  }

  async #recover(): Promise<number | undefined> {
    const startMs = performance.now();
    const signal = AbortSignal.timeout(RECOVERY_MS_MAX);
    while (!signal.aborted) {
      if (await this.#failures.tolerate(this.#isWorking(signal)))
        return performance.now() - startMs;
      await sleep(POLL_MS);
    }
    return undefined;
  }

  async #isWorking(signal: AbortSignal): Promise<boolean> {
    const { client, victims } = this.#options;
    const workers = (await client.workers()).filter(({ state }) => state === "active");
    // A worker that another fault keeps down is not waited for.
    const names = victims.workers.filter((name) => !victims.isHurt(name));
    if (!names.every((name) => workers.some((worker) => worker.name === name))) return false;
    await (await client.enqueue(TICK_TASK, null)).result({ signal });
    return true;
  }
}
