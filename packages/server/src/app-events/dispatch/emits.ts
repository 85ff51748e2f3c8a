/** Writes emits in batches: those that come while a transaction is under way share the next one. */
import { isDeepStrictEqual } from "node:util";

import { Batcher } from "../../base/batcher.ts";
import {
  BATCH_BYTES_MAX,
  DATABASE_WAIT_MS_MAX,
  INTAKE_PENDING_BYTES_MAX,
  INTAKE_PENDING_MAX,
  RUN_BATCH_MAX,
} from "../../base/limits.ts";
import { isolateCalls } from "../../db/isolate.ts";
import { withinMs, withRetry } from "../../db/retry.ts";
import type { Quotas } from "../../engine/submit/dispatch/quotas.ts";
import type { CheckedJob } from "../../engine/submit/dispatch/submit-check.ts";
import { TickReads } from "../../engine/background/dispatch/tick-reads.ts";
import { withRequestId } from "../../engine/submit/transactions/request-ids.ts";
import type { Emitted } from "../domain/app-event.ts";
import type { NamedEvent } from "../domain/delivery.ts";
import { subscribersOf, type Subscribers } from "../store/subscription.ts";
import type { Start, StartParts } from "../transactions/deliver-starts.ts";
import { emitEvents, type Emit } from "../transactions/emit.ts";
import {
  bytesOfPlan,
  withStarts,
  withStartsOfAll,
  type Plan,
  type PlanParts,
} from "./plan-starts.ts";
import type { Manifests } from "../../engine/deployments/dispatch/manifests.ts";
import { stateRead } from "../../engine/deployments/store/state.ts";

/** How often an event is planned while its subscriptions keep changing. The last plan is committed, with its refused starts quarantined. */
const PLANS_MAX = 5;

export interface EmitParts extends PlanParts, StartParts<CheckedJob> {
  readonly quotas: Quotas;
  readonly manifests: Manifests;
  readonly onError: (error: unknown) => void;
}

interface EmitCall extends Emit<CheckedJob> {
  readonly resolve: (emitted: Emitted) => void;
  readonly reject: (error: unknown) => void;
}

type EmitPlan = Plan & Pick<Subscribers, "missedBy">;

export class Emits {
  readonly #parts: EmitParts;
  readonly #subscribers = new TickReads<Subscribers>();
  readonly #deployments = new TickReads<void>();
  readonly #batcher: Batcher<EmitCall>;
  readonly #unbatched = new Set<Promise<unknown>>();

  constructor(parts: EmitParts) {
    this.#parts = parts;
    this.#batcher = new Batcher({
      write: async (calls) => {
        for (const own of Map.groupBy(calls, ({ event }) => event.namespaceId).values())
          await this.#write(own);
      },
      writesMax: 2,
      batchRowsMax: RUN_BATCH_MAX,
      batchBytesMax: BATCH_BYTES_MAX,
      pendingRowsMax: INTAKE_PENDING_MAX,
      pendingBytesMax: INTAKE_PENDING_BYTES_MAX,
      what: "app events",
      onError: parts.onError,
    });
  }

  /** Resolves after the commit. @throws AppError idempotency_conflict, resource_exhausted, request_id_used, unavailable */
  async emit(event: NamedEvent, requestId: string | undefined): Promise<Emitted> {
    let before: Subscribers | undefined;
    for (let plans = 1; ; plans += 1) {
      const subscribers = await this.#subscribersOf(event);
      const { subscriptions, missedBy, hasRules } = subscribers;
      const isFinal =
        plans === PLANS_MAX || (before !== undefined && isDeepStrictEqual(before, subscribers));
      const emitted = await withStarts(this.#parts, { event, subscriptions }, async (planned) => {
        const isRefused = planned.some(
          ({ delivery }, index) =>
            delivery.state === "quarantined" && subscriptions[index]?.template !== undefined,
        );
        if (isRefused && !isFinal) return undefined;
        return this.#commit(
          { event, starts: planned.filter(isWanted), missedBy, requestId },
          hasRules,
        );
      });
      if (emitted !== undefined) return emitted;
      before = subscribers;
      await this.#awaitDeployment(event);
    }
  }

  /**
   * Waits for a deployment in progress. It writes schemas and limits before templates, and other servers hear of them later. Meanwhile, the
   * old template and the new schema can refuse a good event.
   */
  #awaitDeployment({ namespaceId }: NamedEvent): Promise<void> {
    const { db, manifests, lanes } = this.#parts;
    return this.#deployments.read(String(namespaceId), async () => {
      if ((await withRetry(db, () => stateRead(db, namespaceId))).isDue)
        await manifests.settle(namespaceId);
      if (lanes.limits.has(namespaceId)) await withRetry(db, () => lanes.limits.load());
    });
  }

  #commit(emit: Emit<CheckedJob>, hasRules: boolean): Promise<Emitted> {
    const { db, quotas } = this.#parts;
    const {
      event: { namespaceId },
      starts,
      requestId,
    } = emit;
    const write = (): Promise<Emitted> => withinMs(this.#add(emit, hasRules), DATABASE_WAIT_MS_MAX);
    const jobCount = starts.filter(({ delivery }) => delivery.task !== undefined).length;
    return withRequestId(db, { namespaceId, requestId }, () =>
      jobCount === 0 ? write() : quotas.submit(namespaceId, jobCount, write),
    );
  }

  /**
   * Commits the first events of one namespace together and in their order, up to one that needs a decision of its own.
   *
   * @returns the answers of those @throws if any fails. Sent alone under its request id, each then gets its own answer
   */
  async emitFirst(
    events: readonly NamedEvent[],
    requestIds: readonly string[],
  ): Promise<readonly Emitted[]> {
    const { db, quotas } = this.#parts;
    const plans = await this.#firstPlans(events);
    return withStartsOfAll(this.#parts, plans, async (planned) => {
      const emits: Emit<CheckedJob>[] = [];
      for (const [index, { event, missedBy }] of plans.entries()) {
        const starts = planned[index]?.filter(isWanted);
        if (starts?.every(isCertain) !== true) break;
        emits.push({ event, starts, missedBy, requestId: requestIds[index] });
      }
      const namespaceId = emits[0]?.event.namespaceId;
      const jobCount = emits.flatMap(({ starts }) => starts).filter(({ job }) => job).length;
      if (namespaceId === undefined || !quotas.hasRoomForEach(namespaceId, jobCount)) return [];
      return quotas.submit(namespaceId, jobCount, () => {
        const writing = withRetry(db, (isRepeat) =>
          db.transaction((tx) => emitEvents(tx, this.#parts, emits, isRepeat)),
        );
        this.#track(writing);
        return withinMs(writing, DATABASE_WAIT_MS_MAX);
      });
    });
  }

  /** Waits until everything accepted is written. */
  async idle(): Promise<void> {
    await Promise.all([this.#batcher.idle(), ...this.#unbatched]);
  }

  #subscribersOf({ namespaceId, name }: NamedEvent): Promise<Subscribers> {
    const { db, lanes } = this.#parts;
    // While an ordered task gets the events that any of its subscriptions has missed, a new event must queue behind those.
    const mustWait = ({
      isCatchingUp,
      definition,
    }: Subscribers["subscriptions"][number]): boolean =>
      isCatchingUp &&
      definition.task !== undefined &&
      lanes.limits
        .all(namespaceId)
        .some(({ ordered, task = definition.task }) => ordered && task === definition.task);
    return this.#subscribers.read(`${namespaceId} ${name}`, async () => {
      const { subscriptions, missedBy, hasRules } = await withRetry(db, () =>
        subscribersOf(db, namespaceId, name),
      );
      return {
        subscriptions: subscriptions.filter((one) => !mustWait(one)),
        missedBy: [...missedBy, ...subscriptions.filter(mustWait).map(({ id }) => id)],
        hasRules,
      };
    });
  }

  /** Of as many events as fit one transaction. */
  async #firstPlans(events: readonly NamedEvent[]): Promise<readonly EmitPlan[]> {
    const byName = new Map<string, Subscribers>();
    const plans: EmitPlan[] = [];
    let [bytes, startCount] = [0, 0];
    for (const event of events) {
      const own = byName.get(event.name) ?? (await this.#subscribersOf(event));
      byName.set(event.name, own);
      const plan = { event, subscriptions: own.subscriptions, missedBy: own.missedBy };
      bytes += bytesOfPlan(plan);
      startCount += own.subscriptions.length;
      if (own.hasRules || bytes > BATCH_BYTES_MAX || startCount > RUN_BATCH_MAX) break;
      plans.push(plan);
    }
    return plans;
  }

  #add(emit: Emit<CheckedJob>, hasRules: boolean): Promise<Emitted> {
    const { event, starts } = emit;
    const bytes = starts.reduce(
      (sum, { job, run }) => sum + ((job ?? run?.start)?.input.length ?? 0),
      event.payload.length,
    );
    return new Promise((resolve, reject) => {
      const call = { resolve, reject, ...emit };
      // These can take seconds or wait for the locks of runs, and would hold up the others.
      const isLimited = starts.some(({ run }) => run?.start.limit !== undefined);
      if (hasRules || isLimited || bytes > BATCH_BYTES_MAX)
        this.#track(this.#write([call]).catch(reject));
      else this.#batcher.add(call, Math.max(1, starts.length), bytes);
    });
  }

  #track(writing: Promise<unknown>): void {
    const ended: Promise<unknown> = Promise.allSettled([writing]).then(() =>
      this.#unbatched.delete(ended),
    );
    this.#unbatched.add(ended);
  }

  #write(batch: readonly EmitCall[]): Promise<void> {
    const { db } = this.#parts;
    // Once a try may have committed without an answer, all later tries count as repeats, also those of the halves into which a failed batch
    // is split.
    let wasRepeated = false;
    return isolateCalls(batch, async (calls) => {
      const answers = await withRetry(db, (isRepeat) =>
        db.transaction((tx) => emitEvents(tx, this.#parts, calls, (wasRepeated ||= isRepeat))),
      );
      return () => answers.forEach((answer, index) => calls[index]?.resolve(answer));
    });
  }
}

function isWanted({ delivery }: Start<CheckedJob>): boolean {
  return delivery.state !== "skipped";
}

/**
 * Whether a start can share a transaction with other events and keep its order. Starts with keys are created in rounds, and so out of
 * order. Those that can be refused need savepoints.
 */
function isCertain({ job, run }: Start<CheckedJob>): boolean {
  if (job !== undefined) return (job.keyed ?? job.extra?.caps) === undefined;
  return run !== undefined && (run.start.limit ?? run.keys.idempotency) === undefined;
}
