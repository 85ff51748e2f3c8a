/**
 * Decides which limited steps start, and whose turn comes when. Steps go in their order of arrival: one that a key blocks, blocks
 * that key for all later ones. One whose turn has come keeps its permits from later ones, but only a start uses up a rate.
 */
import { after, waitMs, type PermitKey } from "../../../engine/limits/domain/permits.ts";
import type { StepLimit } from "../../functions/domain/checked-record.ts";
import { keyOf } from "../../functions/domain/step-limit.ts";

export interface Claim {
  readonly id: number;
  readonly limits: readonly StepLimit[];
  /** `asking`: its worker can start it now. `due`: its turn has come, and its worker is expected to ask. */
  readonly state: "waiting" | "due" | "asking" | "running";
  /** The key whose line may go on behind it with steps that were not read. */
  readonly lastOf?: string | undefined;
}

interface Turns<One> {
  readonly started: readonly One[];
  /** `inMs`: until its turn; infinite if that depends on others. */
  readonly waiting: readonly {
    readonly claim: One;
    readonly line: string;
    readonly inMs: number;
  }[];
  /** When the next starts are planned, for the rates that were used. */
  readonly nextMs: ReadonlyMap<string, number>;
}

/** @param stored the times of keys; their permits in use follow from the claims */
export function admitSteps<One extends Claim>(
  claims: readonly One[],
  stored: ReadonlyMap<string, PermitKey>,
  clockMs: number,
): Turns<One> {
  const seenBy = (limit: StepLimit, keys: ReadonlyMap<string, PermitKey>): PermitKey => {
    const { count, rate } = limit;
    return { ...(keys.get(keyOf(limit)) ?? { inUse: 0 }), count, rate, clockMs };
  };
  const take = (limit: StepLimit, keys: Map<string, PermitKey>): PermitKey => {
    const key = after(seenBy(limit, keys), limit.permits ?? 1);
    keys.set(keyOf(limit), key);
    return key;
  };
  const actual = new Map(stored);
  for (const { limits } of claims.filter(({ state }) => state === "running"))
    for (const limit of limits) take({ ...limit, rate: undefined }, actual);
  const planned = new Map(actual);
  const [blocked, reserved] = [new Set<string>(), new Set<string>()];
  const started: One[] = [];
  const waiting: Turns<One>["waiting"][number][] = [];
  const nextMs = new Map<string, number>();
  for (const claim of claims.toSorted((a, b) => a.id - b.id)) {
    const { limits, state, lastOf } = claim;
    if (state === "running") continue;
    const waits = limits.map((limit) =>
      blocked.has(keyOf(limit)) ? Infinity : waitMs(seenBy(limit, planned), limit.permits ?? 1),
    );
    const inMs = Math.max(0, ...waits);
    const line = keyOf(limits[waits.indexOf(inMs)] ?? {});
    const isStarted = inMs === 0 && state === "asking";
    if (isStarted) started.push(claim);
    // Behind a step that has yet to start, the time is not known.
    else if (state !== "due")
      waiting.push({ claim, line, inMs: inMs > 0 && reserved.has(line) ? Infinity : inMs });
    if (lastOf !== undefined) blocked.add(lastOf);
    if (inMs > 0) blocked.add(line);
    for (const limit of inMs > 0 ? [] : limits) {
      take(limit, planned);
      if (!isStarted) reserved.add(keyOf(limit));
      else if (limit.rate !== undefined)
        nextMs.set(keyOf(limit), clockMs + (take(limit, actual).nextInMs ?? 0));
    }
  }
  return { started, waiting, nextMs };
}
