/** Starts workflows through Conductor's API, and runs their tasks as its polling workers do. Each call goes to the next server. */
import { randomUUID } from "node:crypto";

import { z } from "zod";

import { Background } from "../background.ts";
import type { Failures } from "../failures.ts";
import { judgeWorkflows, type Execution, type WorkflowEnd } from "./judge-workflows.ts";

const NAME = "torture_polled";
/** A task whose poll response was lost is retried only after its response timeout, which by default is an hour. */
const TASK = {
  name: NAME,
  retryCount: 10,
  retryDelaySeconds: 1,
  responseTimeoutSeconds: 20,
  timeoutSeconds: 0,
};
const WORKFLOW = {
  name: NAME,
  version: 1,
  tasks: [
    {
      name: NAME,
      taskReferenceName: "first",
      inputParameters: { given: "${workflow.input.given}" },
    },
    {
      name: NAME,
      taskReferenceName: "second",
      inputParameters: { given: "${first.output.token}" },
    },
  ],
  outputParameters: { first: "${first.output.token}", second: "${second.output.token}" },
};

const Fields = z.record(z.string(), z.unknown());
const Polled = z.array(
  z.object({
    taskId: z.string(),
    workflowInstanceId: z.string(),
    referenceTaskName: z.string(),
    inputData: Fields,
  }),
);
const Workflow = z.object({ status: z.string(), input: Fields, output: Fields.optional() });

const START_INTERVAL_MS = 500;
const POLLER_COUNT = 4;
const POLL_WAIT_MS = 1_000;
const CALL_MS_MAX = 10_000;
const RETRY_MS = 200;
/** Conductor's SDKs give up on a report too, and leave the task to its timeout. */
const REPORT_TRIES_MAX = 4;

export class ConductorLoad {
  readonly #origins: readonly string[];
  readonly #failures: Failures;
  readonly #starting = new Background();
  readonly #polling = new Background();
  readonly #accepted = new Map<string, string>();
  readonly #executions: Execution[] = [];
  readonly #ends = new Map<string, WorkflowEnd>();
  #callCount = 0;

  /** @param origins `http://host:port` of each server */
  constructor(origins: readonly string[], failures: Failures) {
    this.#origins = origins;
    this.#failures = failures;
  }

  get checkCounts(): ReadonlyMap<string, number> {
    return new Map([["a polled workflow ends with real outputs", this.#ids().size]]);
  }

  async start(): Promise<void> {
    await this.#call("metadata/taskdefs", [TASK]);
    await this.#call("metadata/workflow", WORKFLOW);
    this.#starting.add(this.#startWorkflows());
    for (let index = 0; index < POLLER_COUNT; index += 1)
      this.#polling.add(this.#poll(`poller-${index}`));
  }

  /** Starts no further workflows. The workers poll on. */
  stop(): Promise<void> {
    return this.#starting.stop();
  }

  stopPolling(): Promise<void> {
    return this.#polling.stop();
  }

  /** @returns how many workflows have not ended */
  async finish(): Promise<number> {
    const isOpen = (id: string): boolean => (this.#ends.get(id)?.status ?? "RUNNING") === "RUNNING";
    for (const id of this.#ids()) if (isOpen(id)) await this.#failures.tolerate(this.#readEnd(id));
    return [...this.#ids()].filter(isOpen).length;
  }

  violations(): readonly string[] {
    return judgeWorkflows({
      accepted: this.#accepted,
      executions: this.#executions,
      ends: this.#ends,
    });
  }

  #ids(): ReadonlySet<string> {
    return new Set([
      ...this.#accepted.keys(),
      ...this.#executions.map(({ workflowId }) => workflowId),
    ]);
  }

  async #startWorkflows(): Promise<void> {
    while (await this.#starting.sleep(START_INTERVAL_MS)) {
      const given = randomUUID();
      const starting = this.#call(`workflow/${NAME}`, { given }).then((id) =>
        this.#accepted.set(id, given),
      );
      this.#starting.add(this.#failures.tolerate(starting));
    }
  }

  async #poll(workerId: string): Promise<void> {
    for (let pauseMs = 0; await this.#polling.sleep(pauseMs);) {
      const path = `tasks/poll/batch/${NAME}?workerid=${workerId}&count=2&timeout=${POLL_WAIT_MS}`;
      const text = await this.#failures.tolerate(this.#call(path));
      pauseMs = text === undefined ? RETRY_MS : 0;
      await Promise.all(
        Polled.parse(JSON.parse(text || "[]")).map((task) => this.#execute(task, workerId)),
      );
    }
  }

  async #execute(task: z.infer<typeof Polled>[number], workerId: string): Promise<void> {
    const { taskId, workflowInstanceId, referenceTaskName, inputData } = task;
    const token = randomUUID();
    this.#executions.push({
      token,
      workflowId: workflowInstanceId,
      task: referenceTaskName,
      given: inputData["given"],
    });
    const report = {
      taskId,
      workflowInstanceId,
      workerId,
      status: "COMPLETED",
      outputData: { token },
    };
    for (let tries = 0; tries < REPORT_TRIES_MAX; tries += 1) {
      if ((await this.#failures.tolerate(this.#call("tasks", report))) !== undefined) return;
      await this.#polling.sleep(RETRY_MS);
    }
  }

  async #readEnd(id: string): Promise<void> {
    const { status, input, output } = Workflow.parse(
      JSON.parse(await this.#call(`workflow/${id}?includeTasks=false`)),
    );
    this.#ends.set(id, {
      status,
      input: input["given"],
      first: output?.["first"],
      second: output?.["second"],
    });
  }

  /** @param body absent for a GET @returns the text of a successful response */
  async #call(path: string, body?: unknown): Promise<string> {
    const origin = this.#origins[(this.#callCount += 1) % this.#origins.length];
    const response = await fetch(`${origin}/api/${path}`, {
      signal: AbortSignal.timeout(CALL_MS_MAX),
      ...(body !== undefined && {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify(body),
      }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`Conductor's API responded with ${response.status}`);
    return text;
  }
}
