/**
 * The expressions of switches and loops. Conductor evaluates them within a decision. Here a job does, and the execution schedules
 * nothing until it has the value, so that tasks come in the same order.
 */
import { cutText } from "../../../base/cut-text.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { SYSTEM_QUEUE } from "../../../engine/jobs/domain/new-job.ts";
import type { Ended } from "../../../workflows/runs/domain/decision.ts";
import type { WorkAddress } from "../../../workflows/interpreters/domain/interpreter.ts";
import { looseText, memberOf, splitPath } from "../domain/references.ts";
import { scriptJob, type SystemJob } from "../domain/system-call.ts";
import type { Execution } from "./execution.ts";
import { jobInput } from "./secrets.ts";
import { keyOf } from "./task-list.ts";
import type { Path } from "./task.ts";

export type Evaluated = { readonly value: unknown } | { readonly problem: string };

/** Values are kept in the state of the run. */
const VALUE_CHARACTERS_MAX = 1_000;
const OPERAND = String.raw`\s*(\$(?:\.\w+|\['\w+'\]|\["\w+"\])+|\d{1,15})\s*`;
const COMPARISON = new RegExp(`^${OPERAND}([<>]=?|[!=]==?)${OPERAND}$`);
const CHOICE = /^if\s*\((.*)\)\s*\{\s*true;?\s*\}\s*else\s*\{\s*false;?\s*\}$/s;

/** @returns undefined while its job runs */
export function evaluate(
  execution: Execution,
  { path, place }: { readonly path: Path; readonly place: WorkAddress },
  code: string,
  input: object,
): Evaluated | undefined {
  const { scripts } = execution.memo;
  const script = scripts[keyOf(path)];
  if (script?.problem !== undefined) return { problem: script.problem };
  if (script !== undefined) return "value" in script ? { value: script.value } : undefined;
  const value = simpleValue(code.trim().replace(/;$/, ""), input);
  if (value !== undefined) return { value };
  const job = (execution.legacy?.script ?? scriptJob)(code, input);
  scripts[keyOf(path)] = { jobId: startSystemJob(execution, place, job) };
  return undefined;
}

/** @returns its id */
export function startSystemJob(
  execution: Execution,
  place: WorkAddress,
  { task, input }: SystemJob,
  delayMs?: number,
): string {
  const resultBytesMax = execution.host.payloadBytesMax;
  const job = { task, queue: SYSTEM_QUEUE, maxAttempts: 1, priority: execution.priority };
  return execution.host.startJob(
    place,
    { ...job, resultBytesMax, input: jobInput(execution, input) },
    delayMs,
  );
}

export function isEvaluating({ memo }: Execution): boolean {
  return Object.values(memo.scripts).some((script) => !("value" in script || "problem" in script));
}

/** @returns whether it was the job of a script */
export function scriptEnded({ memo }: Execution, { jobId, state, result, error }: Ended): boolean {
  const script = Object.values(memo.scripts).find((one) => one.jobId === jobId);
  if (script === undefined) return false;
  const text = result ?? "null";
  if (state !== "succeeded")
    script.problem = cutText(error?.message ?? state, VALUE_CHARACTERS_MAX);
  else if (text.length <= VALUE_CHARACTERS_MAX) script.value = readJson(text);
  else script.value = shortened(text);
  return true;
}

/** An object that names the case of a switch keeps that member. As a cut text, it would choose the default case. */
function shortened(text: string): unknown {
  const selectedCase = memberOf(readJson(text), ["selectedCase"]);
  if (selectedCase === undefined) return cutText(text, VALUE_CHARACTERS_MAX);
  return { selectedCase: cutText(looseText(selectedCase), VALUE_CHARACTERS_MAX) };
}

export function cancelScripts({ memo, host }: Execution): void {
  for (const { jobId } of Object.values(memo.scripts)) host.cancelJob(jobId);
  memo.scripts = {};
}

/** The usual expressions need no job: a text of the input, and a comparison of two numbers. */
function simpleValue(code: string, input: object): unknown {
  const operand = (text: string): unknown =>
    text.startsWith("$") ? memberOf(input, splitPath(text.slice(1)).path) : Number(text);
  if (/^\$\.\w+$/.test(code)) return typeof operand(code) === "string" ? operand(code) : undefined;
  const [, first, operator, second] = COMPARISON.exec(CHOICE.exec(code)?.[1] ?? code) ?? [];
  const [left, right] = [operand(first ?? "$"), operand(second ?? "$")];
  if (typeof left !== "number" || typeof right !== "number") return undefined;
  if (left === right) return operator?.includes("=") === true && !operator.startsWith("!");
  return operator?.startsWith("!") === true || operator?.startsWith(left < right ? "<" : ">");
}
