/** Plays a run on the server's real decider, one event at a time, so that its history depends only on its workers. */
import assert from "node:assert/strict";

import { LeaseLost, type Fatal, type HandlerContext, type Task } from "@baton/sdk";
import type { NewStepRecord } from "@baton/sdk/contract";

import { ACTIVATION, type Activation } from "../../packages/sdk/src/worker/checkpoints.ts";
import type { StartedJob } from "../../packages/server/src/workflows/runs/domain/decision.ts";
import {
  BYTES_MAX,
  MemoryRun,
  type World,
} from "../../packages/server/test/functions/memory-server.ts";
import { approvalSignal } from "../../packages/server/src/workflows/definitions/domain/approval-signal.ts";

export type NewWorker = () => Pick<Task, "run"> | undefined;

/** Runs one job of a function in a new worker. */
export async function activate(
  newWorker: NewWorker,
  told: unknown,
  attempt: number,
  own: Pick<Activation, "runId" | "checkpoint">,
): Promise<unknown> {
  const activation = { ...own, worker: {}, resultBytesMax: BYTES_MAX, isDraining: () => false };
  const context = {
    job: { attempt },
    signal: new AbortController().signal,
    [ACTIVATION]: activation,
  };
  return newWorker()?.run(told as never, context as unknown as HandlerContext);
}

/** Its task `echo` returns its input and key. It sends the signal `go`, approves, and cancels a run that waits for `cancel`. */
export class SampleWorld implements World {
  readonly runs: MemoryRun[] = [];
  readonly entries = [];
  /** What workers have asked of the server, which no record keeps. */
  readonly requests: object[] = [];
  nowMs = 0;
  readonly #agenda: { readonly act: () => unknown; readonly dueMs: number }[] = [];
  readonly #newWorker: NewWorker;
  readonly #losesWorkers: boolean;
  #idCount = 0;

  /** @param losesWorkers each is lost when it has committed one record */
  constructor(newWorker: NewWorker, losesWorkers = false) {
    this.#newWorker = newWorker;
    this.#losesWorkers = losesWorkers;
  }

  async play(): Promise<MemoryRun> {
    const run = new MemoryRun(this, "null");
    run.decide({ kind: "started" });
    while (run.end === undefined) {
      const next = this.#agenda.sort((a, b) => a.dueMs - b.dueMs).shift();
      assert.ok(next && run.pause === undefined, `the run is stuck: ${run.pause}`);
      this.nowMs = next.dueMs;
      await next.act();
    }
    return run;
  }

  newId(): string {
    return `id${(this.#idCount += 1)}`;
  }

  later(act: () => unknown, dueMs = this.nowMs): void {
    this.#agenda.push({ act, dueMs });
  }

  startJob(run: MemoryRun, started: StartedJob): () => void {
    const ended = { kind: "ended", step: started.step, jobId: started.id, attempt: 1 } as const;
    this.later(() =>
      this.#work(run, started, 1).then(
        (result) => run.tell({ ...ended, state: "succeeded", result: JSON.stringify(result) }),
        ({ code, message }: Fatal) =>
          run.tell({ ...ended, state: "dead", error: { code, message } }),
      ),
    );
    return () => undefined;
  }

  async #work(run: MemoryRun, started: StartedJob, attempt: number): Promise<unknown> {
    const { id = "", job, idempotencyKey } = started;
    if (job.task === "echo") return [JSON.parse(job.input), idempotencyKey];
    let isLost = false;
    const checkpoint: Activation["checkpoint"] = async (
      revision,
      records,
      _isIdle,
      _awaitsCall,
      planRequest,
    ) => {
      // Permits end with their worker, so a limited step needs one worker for two records.
      const last = this.#losesWorkers
        ? records.findIndex((one) => !one.limits && !one.release)
        : -1;
      isLost = last >= 0;
      const taken = isLost ? records.slice(0, last + 1) : records;
      const ack = run.checkpoint(id, revision, taken, false, planRequest);
      for (const one of taken) this.#note(run, one);
      if (isLost || ack === undefined) throw new LeaseLost("stale");
      return ack;
    };
    return activate(this.#newWorker, JSON.parse(job.input), attempt, {
      runId: run.id,
      checkpoint,
    }).catch((error: Error) =>
      isLost ? this.#work(run, started, attempt + 1) : Promise.reject(error),
    );
  }

  #note(run: MemoryRun, { record, request, limits, idempotencyKey }: NewStepRecord): void {
    if (record === undefined || request === undefined) return;
    const { name, kind, target } = record;
    this.requests.push({
      name,
      request: JSON.parse(String(request)),
      limits: limits && JSON.parse(limits),
      idempotencyKey,
    });
    const signal = (given: string, payload: unknown) =>
      this.later(() => run.tell({ kind: "signalled", signal: given, payload }));
    if (target === "go") signal(target, 1);
    if (kind === "approval") signal(approvalSignal(name), { isApproved: true, by: "ada" });
    if (target === "cancel") this.later(() => run.tell({ kind: "cancelled", reason: "no" }));
  }
}
