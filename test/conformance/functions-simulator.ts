/**
 * Runs the Python SDK's functions inside a simulation. Each exchange with its process is synchronous, and its clock is that of the
 * test, so a seed gives the same events on any machine.
 */
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { closeSync, openSync, readFileSync, readSync, writeFileSync } from "node:fs";
import path from "node:path";
import type { TestContext } from "node:test";

import { Fatal, type Task, type TaskContext } from "@baton/sdk";
import { Checkpoint, CheckpointAck } from "@baton/sdk/contract";

import { activationOf } from "../../packages/sdk/src/worker/checkpoints.ts";
import type { Entry } from "../../packages/torture/src/effects/bank.ts";
import type { Teller } from "../../packages/torture/src/effects/order-function.ts";
import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { pythonEnvironment } from "../python-environment.ts";
import type { Request } from "../repairs/business.ts";
import type { Network } from "../repairs/shop-function.ts";

type Ask = { readonly id: number } & (
  | { kind: "book"; entry: Entry }
  | { kind: "request"; request: Request }
  | { kind: "delay"; isLong: boolean }
  | { kind: "checkpoint"; job: number; sent: string }
  | { kind: "end"; job: number; result?: object; code: string; message: string }
);

export class PythonSimulator {
  readonly #directory: string;
  readonly #events: number;
  readonly #answers: number;
  readonly #buffer = Buffer.alloc(65_536);
  #workerCount = 0;

  constructor(t: Pick<TestContext, "after">) {
    const cwd = (this.#directory = aDirectory(t));
    const program = [
      pythonEnvironment(),
      "-B",
      path.join(import.meta.dirname, "functions_simulator.py"),
    ];
    // Node cannot wait synchronously for the pipes of a child process.
    execFileSync("mkfifo", ["events", "answers"], { cwd });
    spawn("sh", ["-c", 'exec "$@" 2>errors <events >answers', "sh", ...program], {
      cwd,
      stdio: "ignore",
    });
    this.#events = openSync(path.join(cwd, "events"), "w");
    this.#answers = openSync(path.join(cwd, "answers"), "r");
    t.after(() => [this.#events, this.#answers].forEach((file) => closeSync(file)));
  }

  /** All tracebacks and warnings so far. */
  get errors(): string {
    return readFileSync(path.join(this.#directory, "errors"), "utf8");
  }

  /** Ends its worker without a word. */
  kill(): void {
    this.#workerCount += 1;
  }

  /** Replaces its worker. @param code a `sample`, a `shop`, or a `plan` of the bank @param teller without one, no time passes */
  worker(code: object, teller?: Teller & Partial<Pick<Network, "request">>): Pick<Task, "run"> {
    const own = (this.#workerCount += 1);
    const jobs: (PromiseWithResolvers<unknown> & { readonly context: TaskContext })[] = [];
    let timer: NodeJS.Timeout | undefined;
    const tell = (event: object): void => {
      if (own !== this.#workerCount) return;
      const nowMs = teller ? performance.now() : 0;
      const { asks, dueMs } = this.#exchange({ ...event, nowMs, hasOutage: teller?.hasOutage() });
      clearTimeout(timer);
      if (teller && dueMs !== null) timer = setTimeout(() => tell({ kind: "tick" }), dueMs - nowMs);
      asks.forEach(serve);
    };
    const serve = (ask: Ask): unknown => {
      const answer = (value?: string) => tell({ kind: "answer", id: ask.id, value });
      if (ask.kind === "book") return teller?.book(ask.entry);
      if (ask.kind === "delay") return teller?.delay(ask.isLong).then(() => answer());
      if (ask.kind === "request")
        return teller?.request?.(ask.request).then((response) => answer(JSON.stringify(response)));
      const job = jobs[ask.job];
      assert.ok(job);
      if (ask.kind === "end")
        return ask.result
          ? job.resolve(ask.result)
          : job.reject(new Fatal(ask.message, { code: ask.code }));
      const { revision, records, planRequest } = Checkpoint.decode(Buffer.from(ask.sent, "base64"));
      return activationOf(job.context)
        ?.checkpoint(revision, records, false, false, planRequest)
        .then(
          (ack) => answer(Buffer.from(CheckpointAck.encode(ack).finish()).toString("base64")),
          () => answer(),
        );
    };
    tell({ kind: "worker", ...code, isLimited: teller?.isLimited });
    return {
      run(input, context) {
        const end = Promise.withResolvers<unknown>();
        const job = jobs.push({ ...end, context }) - 1;
        context.signal.addEventListener("abort", () => tell({ kind: "stop", job }));
        tell({
          kind: "job",
          job,
          input,
          attempt: context.job.attempt,
          runId: activationOf(context)?.runId,
        });
        return end.promise;
      },
    };
  }

  #exchange(event: object): { readonly asks: readonly Ask[]; readonly dueMs: number | null } {
    writeFileSync(this.#events, `${JSON.stringify(event)}\n`);
    let line = "";
    while (!line.endsWith("\n")) {
      const length = readSync(this.#answers, this.#buffer);
      if (length === 0) assert.fail(`Python has ended:\n${this.errors}`);
      line += this.#buffer.toString("ascii", 0, length);
    }
    return JSON.parse(line);
  }
}
