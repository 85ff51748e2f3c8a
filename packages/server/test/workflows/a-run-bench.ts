/** An engine whose worker runs each job at once, by a function that the test sets. */
import { before } from "node:test";

import type { Database } from "../../src/db/db.ts";
import { sql } from "../../src/db/sql.ts";
import type { RunView } from "../../src/workflows/runs/domain/run-view.ts";
import { anEngine, aPlayedWorker, refOf, type StartedEngine } from "../an-engine.ts";
import { aDatabase } from "../database.ts";
import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { runEnd } from "./run-end.ts";

/** A step that runs a job with this input. */
export const job = (input: unknown, more: object = {}) => ({
  task: "t",
  input,
  maxAttempts: 1,
  ...more,
});

export const deciding = (answers: Record<string, string>) =>
  Object.entries(answers).map(([step, answer]) => ({ step, answer }));

/** Repeats on purpose every step that a repair resets. */
export const AGAIN = deciding({ "*": "again" });

export class RunBench {
  database!: Database;
  engine!: StartedEngine;
  /** Inputs of the jobs of the latest run, in order. */
  ran: unknown[] = [];
  /** Each input fails as often as it is listed. All others succeed with their input. */
  failing: unknown[] = [];
  /** The jobs with these inputs succeed with the function's result instead. */
  readonly results = new Map<unknown, () => unknown>();
  /** Like `failing`, but the error is not fatal, so the job ends in doubt. */
  doubted: unknown[] = [];
  /** The next job with one of these inputs runs until its function is called. */
  readonly held = new Map<
    unknown,
    ((kind: "cancelled" | "succeeded") => Promise<unknown>) | undefined
  >();
  /** What the handlers of the latest run were told, in order. */
  calls: { input: unknown; id: string; attempt: number; key: string | undefined }[] = [];
  /** Ids of jobs by input. */
  readonly jobIds = new Map<unknown, string>();

  /** Call it in a suite. */
  constructor(options?: Parameters<typeof anEngine>[2]) {
    const cleanup = suiteCleanup();
    before(async () => {
      this.database = await aDatabase(cleanup);
      this.engine = await anEngine(this.database, cleanup, options);
      void this.#work(await aPlayedWorker(this.engine, { tasks: [{ name: "t" }] }));
    });
  }

  get operations() {
    return this.engine.operations;
  }

  async start(definition: object, input: unknown = null, failing: unknown[] = []): Promise<string> {
    Object.assign(this, { ran: [], calls: [], failing });
    const request = { definition: { name: "x", ...definition }, input: JSON.stringify(input) };
    return (await this.operations.runStart(request)).runId;
  }

  over(runId: string): Promise<RunView> {
    return runEnd(this.operations, runId);
  }

  /** Waits until the run has paused at a step whose effect stands. @returns the steps that it asks about */
  async asked(runId: string): Promise<readonly string[]> {
    await until(async () => (await this.operations.runGet(runId)).activity === "paused");
    const { steps } = await this.operations.runRetryPlan(runId, []);
    return steps.flatMap(({ step, danger }) => (danger === "reused_result" ? step : []));
  }

  /**
   * Cancels a run while the held job with this input runs in a child of the run, and lets that job end as cancelled.
   *
   * @param failedStep a step of the run that must have failed first
   */
  async cancelDuring(runId: string, input: string, failedStep?: string): Promise<void> {
    await until(() => this.held.get(input) !== undefined);
    await until(async () => {
      const { steps } = await this.operations.runGet(runId);
      const step = steps.find(({ name }) => name === failedStep);
      return step === undefined || step.state === "failed";
    });
    await this.operations.runCancel(runId, undefined);
    const asked = sql`select from baton.job where id = ${this.jobIds.get(input) ?? ""} and cancel_requested_at is not null`;
    await until(async () => (await this.database.query(asked)).length > 0);
    await this.held.get(input)?.("cancelled");
  }

  /** The items and child workflows of a run, the oldest first. */
  async children(parentId: string): Promise<readonly RunView[]> {
    const { items } = await this.operations.runList({ filter: { parentId } });
    return Promise.all(items.toReversed().map(({ id }) => this.operations.runGet(id)));
  }

  async #work(worker: Awaited<ReturnType<typeof aPlayedWorker>>): Promise<void> {
    for (;;) {
      const delivered = await worker.job();
      const input: unknown = JSON.parse(delivered.input);
      const kind = this.doubted.includes(input) ? "retry" : "failed";
      const listed = kind === "retry" ? this.doubted : this.failing;
      const at = listed.indexOf(input);
      const { id, attempt, options } = delivered;
      this.calls.push({ input, id, attempt, key: options?.effectKey });
      this.ran.push(input);
      this.jobIds.set(input, delivered.id);
      if (this.held.has(input)) {
        this.held.set(input, (end) => {
          this.held.delete(input);
          return worker.connection.outcomes([{ ...refOf(delivered), kind: end, durationMs: 1 }]);
        });
        continue;
      }
      if (at < 0) {
        await worker.succeed(delivered, this.results.get(input)?.() ?? input);
        continue;
      }
      listed.splice(at, 1);
      const error = { code: "Error", message: "no money" };
      await worker.connection.outcomes([{ ...refOf(delivered), kind, error, durationMs: 1 }]);
    }
  }
}
