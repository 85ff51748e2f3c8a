/** Workers of the real SDK around a `MemoryRun`, on a simulated clock. Draws decide the order of all events. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { Cancelled, durable, Fatal, LeaseLost, type HandlerContext, type Task } from "@baton/sdk";

import { ACTIVATION, type Activation } from "../../../sdk/src/worker/checkpoints.ts";
import { extrasOf } from "../../../sdk/src/workflows/workflow-builder.ts";
import type { Entry } from "../../../torture/src/effects/bank.ts";
import * as order from "../../../torture/src/effects/order-function.ts";
import type { Draw, OrderPlan } from "../../../torture/src/effects/order-plan.ts";
import type { Ended, StartedJob } from "../../src/workflows/runs/domain/decision.ts";
import { StreamJudge } from "../streams/stream-judge.ts";
import { BYTES_MAX, MemoryRun, type World } from "./memory-server.ts";

const TURN_MS = 10;
const quiet = () => undefined;
const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };

/** Gives a new worker the function of another language; undefined leaves it with TypeScript. */
export type Foreign = (plan: OrderPlan, teller: order.Teller) => Pick<Task, "run"> | undefined;

export class MemorySite implements World {
  readonly runs: MemoryRun[] = [];
  readonly entries: Entry[] = [];
  readonly streams = new StreamJudge();
  readonly root: MemoryRun;
  nowMs = 0;
  hasOutage = true;
  /** Requests to the bank that are on their way. */
  delayedCount = 0;
  plan: OrderPlan;
  readonly #draw: Draw;
  readonly #foreign: Foreign | undefined;
  #idCount = 0;
  #agenda: { readonly act: () => void; readonly dueMs: number }[] = [];
  #worker;

  constructor(plan: OrderPlan, draw: Draw, foreign?: Foreign) {
    this.#foreign = foreign;
    this.plan = plan;
    this.#draw = draw;
    this.#worker = this.#newWorker();
    this.root = new MemoryRun(this, JSON.stringify({ order: "" }));
    this.root.decide({ kind: "started" });
  }

  /** Replaces the clocks of the process until it is disposed. */
  ownTime(): Disposable {
    const real = { setTimeout, clearTimeout };
    Object.assign(globalThis, {
      setTimeout: (act: (value: unknown) => void, ms: number, value: unknown) => {
        const timer = { act: () => act(value), dueMs: this.nowMs + ms, unref: () => timer };
        this.#agenda.push(timer);
        return timer;
      },
      clearTimeout: (timer?: object) => Object.assign(timer ?? {}, { act: quiet, dueMs: 0 }),
    });
    performance.now = () => this.nowMs;
    return {
      [Symbol.dispose]: () => {
        Object.assign(globalThis, real);
        Reflect.deleteProperty(performance, "now");
      },
    };
  }

  newId(): string {
    return `id${(this.#idCount += 1)}`;
  }

  later(act: () => void, dueMs = this.nowMs): void {
    this.#agenda.push({ act, dueMs: dueMs + TURN_MS * this.#draw(3) ** 2 });
  }

  async turn(): Promise<void> {
    this.nowMs += TURN_MS;
    const due = this.#agenda.filter(({ dueMs }) => dueMs <= this.nowMs);
    this.#agenda = this.#agenda.filter(({ dueMs }) => dueMs > this.nowMs);
    for (const one of due) one.act();
    await nextTurn();
  }

  /** Kills the worker, and starts one with this code. */
  deploy(plan = this.plan): void {
    const old = this.#worker;
    old.isAlive = false;
    this.plan = plan;
    this.#worker = this.#newWorker();
    for (const lose of old.attempts) this.later(lose);
  }

  startJob(run: MemoryRun, job: StartedJob): (sparesBegun?: boolean) => void {
    const controller = new AbortController();
    const { signal } = controller;
    let attempt = 0;
    const end = (how: Pick<Ended, "state" | "result" | "error" | "isInDoubt" | "isRefused">) =>
      run.tell({ kind: "ended", step: job.step, jobId: job.id, attempt, ...how });
    const start = () => {
      if (signal.aborted) return end({ state: "cancelled", isInDoubt: attempt > 0 });
      const worker = this.#worker;
      const report = (how: Parameters<typeof end>[0]) =>
        this.later(() => worker.isAlive && worker.attempts.delete(start) && end(how));
      attempt += 1;
      worker.attempts.add(start);
      void this.#handle(run, job, attempt, signal)
        .then((result) => report({ state: "succeeded", result: JSON.stringify(result) }))
        .catch((error: Fatal) =>
          report({
            state: signal.aborted ? "cancelled" : "dead",
            error: { code: error.code ?? "Error", message: error.message },
            isInDoubt: attempt > 1 || !(error instanceof Fatal),
            isRefused: error instanceof Fatal,
          }),
        );
    };
    this.later(start);
    return (sparesBegun) =>
      sparesBegun && attempt > 0 ? undefined : controller.abort(new Cancelled());
  }

  async #handle(run: MemoryRun, started: StartedJob, attempt: number, signal: AbortSignal) {
    const worker = this.#worker;
    const { id = "", job, idempotencyKey = id } = started;
    const input = JSON.parse(job.input);
    if (job.task === order.TRANSFER_TASK)
      return order.transfer(worker.teller, input, { idempotencyKey, signal });
    if (run.state.ending !== undefined)
      this.entries.push({ kind: "stopped", scope: `${run.id} ${run.generation}` });
    const scope = `${run.id} ${input.generation}`;
    const isFenced = () => run.state.function?.job?.id === id;
    const activation: Activation = {
      ...this.streams.host(scope, () => worker.teller.delay().then(isFenced)),
      ...{ runId: run.id, worker, logger: log, registered: undefined, resultBytesMax: BYTES_MAX },
      ...{ isDraining: () => false, hasLease: () => worker.isAlive, wake: quiet },
      checkpoint: async (revision, records, _isIdle, _awaitsCall, planRequest) => {
        if (worker.isAlive && isFenced()) this.streams.audit(scope, records);
        await worker.teller.delay();
        if (this.#draw(10) === 9) run.checkpoint(id, revision, records, signal.aborted);
        const ack = run.checkpoint(id, revision, records, signal.aborted, planRequest);
        await worker.teller.delay();
        return ack ?? Promise.reject(new LeaseLost("stale"));
      },
    };
    const context = { job: { attempt }, signal, log, [ACTIVATION]: activation };
    return worker.task?.run(input as never, context as unknown as HandlerContext);
  }

  #newWorker() {
    const { plan } = this;
    const life = { isAlive: true, attempts: new Set<() => void>() };
    const teller: order.Teller = {
      // So deployments add and remove limits.
      isLimited: this.#draw(3) === 2,
      book: (entry) => void (life.isAlive && this.entries.push(entry)),
      hasOutage: () => this.hasOutage,
      delay: (isLong) =>
        new Promise((resolve) => {
          this.delayedCount += 1;
          const arrive = () => ((this.delayedCount -= 1), life.isAlive && resolve());
          this.later(arrive, this.nowMs + (isLong ? 3 * order.LATE_MS : 0));
        }),
    };
    const made = durable({
      name: "f",
      removed: plan.removed,
      renamed: plan.renamed,
      run: (input: order.OrderInput, ctx) =>
        order.runOrder(
          ctx.run.id === this.root.id ? { ...input, plan } : input,
          this.#foreign ? ctx : this.streams.writing(ctx, life),
          teller,
        ),
    });
    const task = this.#foreign?.(plan, teller) ?? extrasOf(made).function?.task;
    return Object.assign(life, { teller, task });
  }
}
