/** One play's view of one server, over HTTP. */
import { randomBytes } from "node:crypto";

import { fieldsOf, listOf, textOf, type Fields } from "./json.ts";
import { Names } from "./names.ts";
import { normalise } from "./normalise.ts";
import { MOCK_ORIGIN, NAME_PREFIX } from "./scenario.ts";
import type { State } from "./state.ts";

const REQUEST_TIMEOUT_MS = 70_000;

export interface Target {
  /** Ends in `/api`. */
  readonly url: string;
  readonly mockOrigin: string;
}

export interface Response {
  readonly status: number;
  /** JSON, or else the text. */
  readonly body: unknown;
}

export class Session {
  readonly #target: Target;
  readonly #prefix = `d${randomBytes(5).toString("hex")}_`;
  /** As of the last state that was kept. A state in between must not use up names. */
  #names = new Names();
  #latestNames = new Names();

  constructor(target: Target) {
    this.#target = target;
  }

  /** Placeholders of the scenario are filled in, in the path and in the body. */
  async call(method: string, path: string, body?: unknown): Promise<Response> {
    const fill = (text: string): string =>
      text.replaceAll(NAME_PREFIX, this.#prefix).replaceAll(MOCK_ORIGIN, this.#target.mockOrigin);
    const response = await fetch(this.#target.url + fill(path), {
      method,
      signal: AbortSignal.timeout(REQUEST_TIMEOUT_MS),
      ...(body !== undefined && {
        headers: { "content-type": "application/json" },
        body: fill(typeof body === "string" ? body : JSON.stringify(body)),
      }),
    }).catch((cause: unknown) => {
      throw new Error(`${method} ${this.#target.url}${path}: ${String(cause)}`, { cause });
    });
    const text = (await response.text())
      .replaceAll(this.#prefix, NAME_PREFIX)
      .replaceAll(this.#target.mockOrigin, MOCK_ORIGIN);
    return { status: response.status, body: /^[[{]/.test(text) ? JSON.parse(text) : text };
  }

  /** Makes the execution known that was started. */
  begin(id: string): void {
    this.#names.give(id, "main");
  }

  /** The id of a path or task, for a URL or a body. */
  idOf(name: string): string {
    return this.#latestNames.idOf(name);
  }

  /** Every task so far, also those that a rerun or restart has removed. */
  get taskKeys(): readonly string[] {
    return this.#names.all.filter((name) => name.includes(":"));
  }

  /** Reads every execution that the scenario has ever had: children, started workflows and failure workflows too. */
  async read(): Promise<State> {
    const names = new Names(this.#names);
    const paths = new Set(names.all.filter((name) => !name.includes(":")));
    const follow = (id: unknown, path: string): void => {
      if (typeof id === "string" && /^[\w-]+$/.test(id)) paths.add(names.give(id, path));
    };
    const state: Record<string, Fields> = {};
    for (const path of paths) {
      const { status, body } = await this.call("GET", `/workflow/${names.idOf(path)}`);
      const execution = status === 200 ? fieldsOf(body) : { status: `HTTP ${status}` };
      const tasks = listOf(execution["tasks"])
        .map(fieldsOf)
        .sort(bySkipped)
        .map((task) => {
          const key = names.give(
            textOf(task["taskId"]),
            `${path}:${textOf(task["referenceTaskName"])}`,
          );
          const started = task["taskType"] === "START_WORKFLOW" ? fieldsOf(task["outputData"]) : {};
          follow(task["subWorkflowId"] ?? started["workflowId"], key.replace(":", "/"));
          state[key] = normalise(task);
          return key.slice(path.length + 1);
        });
      state[path] = normalise({ ...execution, tasks });
      const failure = fieldsOf(execution["output"])["conductor.failure_workflow"];
      if ("failureWorkflow" in fieldsOf(execution["workflowDefinition"])) {
        follow(failure, `${path}/failure`);
      }
    }
    this.#latestNames = names;
    const named = Object.entries(fieldsOf(this.named(state)));
    return Object.fromEntries(named.map(([key, fields]) => [key, fieldsOf(fields)]));
  }

  /** Keeps the names of the state that was read last. */
  keep(): void {
    this.#names = this.#latestNames;
  }

  /** `value` with names in place of ids. */
  named(value: unknown): unknown {
    return JSON.parse(this.#latestNames.replaceIn(JSON.stringify(value)));
  }
}

/** Skipped tasks all have the `seq` 0, so Conductor lists them first in the order of their ids. */
function bySkipped(one: Fields, other: Fields): number {
  if (one["seq"] !== 0 || other["seq"] !== 0) return 0;
  return textOf(one["referenceTaskName"]).localeCompare(textOf(other["referenceTaskName"]));
}
