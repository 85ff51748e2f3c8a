/**
 * Decides which limited steps of durable functions start, and when each of the others is due. The caller has locked the claims of the
 * namespace.
 *
 * Steps are served in their order of arrival. A step that must wait blocks the key of its queue for all later steps, so that steps which
 * need one permit cannot starve a step that needs several of that key. Later steps can still use its other keys.
 *
 * A step that is due must first be woken and ask again. Its permits are reserved meanwhile, or new steps, whose workers are already
 * asking, would always win. Only a real start uses up a rate, because a due step may never ask.
 */
import { after, waitMs, type PermitKey } from "../../../engine/limits/domain/permits.ts";
import type { StepLimit } from "../../functions/domain/checked-record.ts";
import { keyOf } from "../../functions/domain/step-limit.ts";

export interface Claim {
  readonly id: number;
  readonly limits: readonly StepLimit[];
  /** `asking`: its worker can start it now. `due`: its run was woken because permits are free, and its worker is expected to ask. */
  readonly state: "waiting" | "due" | "asking" | "running";
  /** Set on the last claim that was read from a long queue, to that queue's key. Later steps must not overtake the unread claims. */
  readonly lastOf?: string | undefined;
}

interface StepAdmission<One> {
  readonly started: readonly One[];
  /** `line` is the key in whose queue the step waits. `inMs` is the time until it is due, and infinite if that depends on other steps. */
  readonly waiting: readonly {
    readonly claim: One;
    readonly line: string;
    readonly inMs: number;
  }[];
  /** For each key whose rate was used, the time of its next planned start, in milliseconds since 1970. */
  readonly nextMs: ReadonlyMap<string, number>;
}

/** Decides about all claims in their order of arrival. @param stored the times of the keys. Permits in use are counted from the claims */
export function admitSteps<One extends Claim>(
  claims: readonly One[],
  stored: ReadonlyMap<string, PermitKey>,
  clockMs: number,
): StepAdmission<One> {
  const seenBy = (limit: StepLimit, keys: ReadonlyMap<string, PermitKey>): PermitKey => {
    const { count, rate } = limit;
    return { ...(keys.get(keyOf(limit)) ?? { inUse: 0 }), count, rate, clockMs };
  };
  const take = (limit: StepLimit, keys: Map<string, PermitKey>): PermitKey => {
    const key = after(seenBy(limit, keys), limit.permits ?? 1);
    keys.set(keyOf(limit), key);
    return key;
  };
  // `actual` has only real starts, and gives the times that are stored. Running steps have used their rates when they started.
  const actual = new Map(stored);
  for (const { limits } of claims.filter(({ state }) => state === "running"))
    for (const limit of limits) take({ ...limit, rate: undefined }, actual);
  // `planned` also has the permits and rates that are reserved for due steps. All decisions use it.
  const planned = new Map(actual);
  const [blocked, reserved] = [new Set<string>(), new Set<string>()];
  const started: One[] = [];
  const waiting: StepAdmission<One>["waiting"][number][] = [];
  const nextMs = new Map<string, number>();
  for (const claim of claims.toSorted((a, b) => a.id - b.id)) {
    const { limits, state, lastOf } = claim;
    if (state === "running") continue;
    const waits = limits.map((limit) =>
      blocked.has(keyOf(limit)) ? Infinity : waitMs(seenBy(limit, planned), limit.permits ?? 1),
    );
    const inMs = Math.max(0, ...waits);
    // A step waits in one queue: that of the key which blocks it longest.
    const queue = keyOf(limits[waits.indexOf(inMs)] ?? {});
    const isStarted = inMs === 0 && state === "asking";
    if (isStarted) started.push(claim);
    // A due step was woken already, and stays out of the queue. As an optimisation, a step behind a reservation gets no time: the rate
    // counts from the real start of the step ahead, which is not known yet. With a time from the plan, its run could be woken and replayed
    // only to wait again. It would not exceed the limit, because it must ask again.
    else if (state !== "due")
      waiting.push({ claim, line: queue, inMs: inMs > 0 && reserved.has(queue) ? Infinity : inMs });
    if (lastOf !== undefined) blocked.add(lastOf);
    if (inMs > 0) blocked.add(queue);
    for (const limit of inMs > 0 ? [] : limits) {
      take(limit, planned);
      if (!isStarted) reserved.add(keyOf(limit));
      else if (limit.rate !== undefined)
        nextMs.set(keyOf(limit), clockMs + (take(limit, actual).nextInMs ?? 0));
    }
  }
  return { started, waiting, nextMs };
}
