/** Creates the jobs and runs that events start. */
import { newJobId } from "../../base/job-id.ts";
import { isDatabaseTrouble } from "../../db/errors.ts";
import type { Transaction } from "../../db/transaction.ts";
import type { KeyedRun } from "../../workflows/starts/transactions/start-keyed-runs.ts";
import { quarantined, type Delivery, type Outcome } from "../domain/delivery.ts";
import { turnHold } from "../store/held-turn.ts";
import type { DeliveryParts } from "./deliver.ts";

/** A delivery with its checked job or run. Without either, its state says why. */
export interface Start<Job> {
  readonly delivery: Delivery;
  readonly job?: Job | undefined;
  readonly run?: KeyedRun | undefined;
  /** Its job waits at a full limit, whatever `whenFull` says. */
  readonly alwaysWaits?: boolean | undefined;
  /** In which its job takes a turn, or would have. */
  readonly orderedKeys?: readonly string[] | undefined;
}

export interface StartParts<Job> extends DeliveryParts {
  /** Creates them together, which takes the locks of their limits in order. @returns what became of each @throws if a run is refused */
  readonly create: (
    tx: Transaction,
    starts: readonly Start<Job>[],
  ) => Promise<readonly (Outcome | undefined)[]>;
}

/** @throws if a run is refused */
export async function startAll<Job>(
  tx: Transaction,
  { create }: StartParts<Job>,
  starts: readonly Start<Job>[],
): Promise<readonly Delivery[]> {
  const outcomes = await create(tx, starts);
  return starts.map(({ delivery }, index) => ({ ...delivery, ...outcomes[index] }));
}

/** Quarantines each start that fails alone. @throws for trouble of the database: a quarantine would let later events overtake */
export async function startEach<Job>(
  tx: Transaction,
  parts: StartParts<Job>,
  starts: readonly Start<Job>[],
): Promise<readonly Delivery[]> {
  if (starts.every(({ job, run }) => (job ?? run) === undefined))
    return starts.map(({ delivery }) => delivery);
  try {
    return await tx.savepoint((part) => startAll(part, parts, starts));
  } catch (error) {
    if (isDatabaseTrouble(error)) throw error;
    if (starts.length === 1)
      return starts.map(({ delivery }) => ({ ...delivery, ...quarantined(error) }));
  }
  const deliveries: Delivery[] = [];
  for (const start of starts) deliveries.push(...(await startEach(tx, parts, [start])));
  return deliveries;
}

/** Lets a quarantined start block its ordered keys as a dead job does: a withdrawal would otherwise overtake its deposit. */
export async function holdTurn(
  tx: Transaction,
  delivery: Delivery,
  { orderedKeys }: Start<unknown>,
): Promise<Delivery> {
  if (delivery.state !== "quarantined" || orderedKeys === undefined) return delivery;
  const jobId = newJobId(Date.now());
  await turnHold(tx.unawaited(), jobId, orderedKeys);
  return { ...delivery, jobId };
}
