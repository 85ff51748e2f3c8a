/** Fills in references such as `${charge.output.id}`, from the execution as it is. What does not exist is null. */
import { isJsonObject, isNested } from "../../../base/json/exact-json.ts";
import { RUN_GATHERED_BYTES_MAX } from "../../../base/limits.ts";
import { followPath } from "../domain/json-path.ts";
import { memberOf, splitPath } from "../domain/references.ts";
import { parseJson } from "../domain/system-output.ts";
import { Failure, type Execution } from "./execution.ts";
import { sealedReference } from "./secrets.ts";
import { pollsOfTask, shownType } from "./show-task.ts";
import type { Payload } from "./task-list.ts";
import { iterationOf, shownReference, type Task } from "./task.ts";

export interface Resolving {
  readonly taskId?: string | undefined;
  /** The parameters came as data, so they name no secrets and no environment. */
  readonly isForeign?: boolean | undefined;
  /** Members that the parameters lack, or for which they give null. */
  readonly template?: Payload | null | undefined;
}

const ROOT = /^(?:\$\.?)?(?:\[\s*(?:'([^']*)'|"([^"]*)")\s*\]|([^.[]+))/;
const OTHER_ROOT = /\$(?:\.|\[['"])([\w-]+)/g;
/** Of a loop's output, these need no other task. */
const OF_ITERATION = /^\.output\.(?:iteration|loopItem|loopIndex)\b/;
const OF_JOB = /^\.(?:startTime|pollCount|workerId)\b/;
/** References inside of references. */
const DEPTH_MAX = 8;

/** @throws Failure when the result is too large */
export async function resolve(
  execution: Execution,
  parameters: Payload | null | undefined,
  resolving: Resolving = {},
): Promise<Payload> {
  const resolver = new Resolver(execution, resolving);
  const defaults = Object.entries(resolving.template ?? {});
  const given = { ...parameters };
  const lacking = defaults.filter(([name]) => !Object.hasOwn(given, name) || given[name] === null);
  const resolved = await resolver.members({ ...given, ...Object.fromEntries(lacking) });
  const empty = defaults.filter(([name]) => resolved[name] === null);
  return empty.length === 0
    ? resolved
    : { ...resolved, ...(await resolver.members(Object.fromEntries(empty))) };
}

class Resolver {
  readonly #execution: Execution;
  readonly #resolving: Resolving;
  #characters = 0;

  constructor(execution: Execution, resolving: Resolving) {
    this.#execution = execution;
    this.#resolving = resolving;
  }

  async members(value: object): Promise<Payload> {
    const members: (readonly [string, unknown])[] = [];
    for (const [name, member] of Object.entries(value))
      members.push([name, await this.#value(member)]);
    return Object.fromEntries(members);
  }

  async #value(value: unknown): Promise<unknown> {
    if (typeof value === "string") return value.includes("${") ? this.#text(value, 0) : value;
    if (!isNested(value)) return value;
    const members = await this.members(value);
    return Array.isArray(value) ? Object.values(members) : members;
  }

  /** A text that is one reference gives its value. */
  async #text(text: string, depth: number): Promise<unknown> {
    let filled = "";
    let done = 0;
    for (let start = text.indexOf("${"); start >= 0; start = text.indexOf("${", done)) {
      const isEscaped = start > done && text[start - 1] === "$";
      const end = isEscaped ? -1 : closingOf(text, start);
      if (end < 0) {
        filled += `${text.slice(done, isEscaped ? start - 1 : start)}\${`;
        if (!isEscaped) return filled + text.slice(start + 2);
        done = start + 2;
        continue;
      }
      const inner = text.slice(start + 2, end);
      const isNesting = inner.includes("${") && depth < DEPTH_MAX;
      const reference = isNesting ? asText(await this.#text(inner, depth + 1)) : inner;
      const value = await this.#follow(
        reference,
        isNesting && !/^workflow\.(?:secrets|env)\./.test(inner),
      );
      const shown = asText(value);
      this.#characters += shown.length;
      if (this.#characters > RUN_GATHERED_BYTES_MAX) {
        throw new Failure(
          `The references of a task give more than ${RUN_GATHERED_BYTES_MAX} characters.`,
        );
      }
      if (start === 0 && end === text.length - 1) return value;
      filled += text.slice(done, start) + shown;
      done = end + 1;
    }
    return filled + text.slice(done);
  }

  /** @param isFromData data has chosen what it names */
  async #follow(reference: string, isFromData: boolean): Promise<unknown> {
    const execution = this.#execution;
    if (reference.trim() === "") return "";
    const isTrusted = !isFromData && this.#resolving.isForeign !== true;
    const [, kind, name = ""] = /^workflow\.(secrets|env)\.(.*)$/s.exec(reference) ?? [];
    if (kind === "secrets")
      return isTrusted ? sealedReference(execution, name) : `\${${reference}}`;
    if (kind === "env") return isTrusted ? this.#variable(name) : null;
    if (reference === "CPEWF_TASK_ID") return this.#resolving.taskId ?? `\${${reference}}`;
    const [found = "", ...names] = ROOT.exec(reference.trim()) ?? [];
    const root = names.find((one) => one !== undefined) ?? "";
    const rest = reference.trim().slice(found.length);
    const value = await this.#root(root, rest);
    if (value === undefined)
      return (isTrusted ? execution.options.environment.get(reference) : undefined) ?? null;
    if (execution.legacy !== undefined) {
      const { path, rest: search } = splitPath(rest);
      return execution.legacy.findByPath(memberOf(value, path), search);
    }
    // Filters and functions can name other tasks.
    const others = new Map<string, unknown>();
    for (const [, other = ""] of rest.matchAll(OTHER_ROOT))
      others.set(other, await this.#root(other, ""));
    return followPath(value, rest, (other) => others.get(other));
  }

  /** @param rest the path into it, which says what must be read */
  async #root(name: string, rest: string): Promise<object | undefined> {
    const task = this.#execution.tasks.named(name);
    if (task !== undefined) return this.#ofTask(task, rest);
    return name === "workflow" ? this.#ofWorkflow(rest) : undefined;
  }

  /** A variable that is JSON can be looked into. */
  async #variable(reference: string): Promise<unknown> {
    const { options, host } = this.#execution;
    const [name = ""] = reference.split(".", 1);
    const value = options.environment.get(name) ?? (await host.environment()).get(name);
    if (typeof value !== "string") return null;
    return name === reference ? value : followPath(parseJson(value), reference.slice(name.length));
  }

  async #ofWorkflow(rest: string): Promise<object> {
    const { host, memo, given, version } = this.#execution;
    const { id, workflow, correlationId, parentId, isPaused } = host.run;
    return {
      input: needs(rest, "input") ? await this.#execution.input() : null,
      output: {},
      status: memo.status ?? (isPaused ? "PAUSED" : "RUNNING"),
      workflowId: id,
      parentWorkflowId: parentId ?? null,
      parentWorkflowTaskId: given.parentTaskId ?? null,
      workflowType: workflow,
      version,
      correlationId: correlationId ?? null,
      reasonForIncompletion: memo.reason ?? null,
      schemaVersion: 2,
      variables: host.state.variables,
    };
  }

  async #ofTask(task: Task, rest: string): Promise<object> {
    const execution = this.#execution;
    const { tasks, host } = execution;
    const { jobId = "" } = task;
    const job =
      jobId !== "" && OF_JOB.test(rest) ? (await host.jobs([jobId])).get(jobId) : undefined;
    const polls = pollsOfTask(task, job);
    const outputOf = (): Promise<Payload> =>
      OF_ITERATION.test(rest) && task.type === "DO_WHILE"
        ? tasks.ownOutput(task)
        : tasks.output(task);
    return {
      input: needs(rest, "input") ? await tasks.input(task) : null,
      output: needs(rest, "output") ? await outputOf() : null,
      taskType: shownType(task),
      status: task.status,
      referenceTaskName: shownReference(task),
      retryCount: task.retryCount,
      correlationId: host.run.correlationId ?? null,
      pollCount: polls.count,
      taskDefName: task.name,
      scheduledTime: task.scheduledMs,
      startTime: polls.firstMs,
      endTime: task.endMs ?? 0,
      workflowInstanceId: host.run.id,
      taskId: execution.idOf(task),
      reasonForIncompletion: task.reason ?? null,
      callbackAfterSeconds: task.callbackSeconds ?? 0,
      workerId: polls.workerId ?? null,
      iteration: task.iteration ?? iterationOf(task.path),
    };
  }
}

/** Whether a path can lead into this member. */
function needs(path: string, member: string): boolean {
  const first = /^\.(\w+)(?![\w(])/.exec(path)?.[1];
  return first === undefined || first === member;
}

/** The brace that closes the reference at `start`; -1 without one. */
function closingOf(text: string, start: number): number {
  let open = 0;
  for (let at = start + 1; at < text.length; at += 1) {
    if (text[at] === "{") open += 1;
    if (text[at] === "}" && (open -= 1) === 0) return at;
  }
  return -1;
}

export function asText(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}

/** Inputs and outputs are objects. */
export function asPayload(value: unknown): Payload {
  return isJsonObject(value) ? value : {};
}
