/** Hides inputs and results from callers without the permission `payloads:read`. */
import { isNested } from "../domain/exact-json.ts";
import { aroundEach, isStream } from "./around-each.ts";
import type { Operations } from "./operations.ts";

/** Of all views, those of later operations included. */
const PAYLOADS: ReadonlySet<string> = new Set([
  "input",
  "inputContentType",
  "result",
  "output",
  "progress",
]);

/**
 * The operations, whose answers have no payloads.
 *
 * @param isWorker keeps the intermediate output of postponed Conductor tasks, which a worker needs to continue them
 */
export function withoutPayloads(operations: Operations, isWorker: boolean): Operations {
  return aroundEach(operations, (call, given) => {
    const answer = call(given);
    if (answer instanceof Promise) return answer.then((view) => hide(view, isWorker));
    return isStream(answer) ? hideEach(answer, isWorker) : answer;
  });
}

async function* hideEach(stream: AsyncIterable<unknown>, isWorker: boolean): AsyncGenerator {
  for await (const view of stream) yield hide(view, isWorker);
}

function hide(view: unknown, isWorker: boolean): unknown {
  if (Array.isArray(view)) return view.map((item) => hide(item, isWorker));
  // A worker's connection, or an instant, is no view.
  if (!isNested(view) || !isPlain(view)) return view;
  const members = Object.entries(view).filter(([name]) => !PAYLOADS.has(name));
  const shown = Object.fromEntries(members.map(([name, value]) => [name, hide(value, isWorker)]));
  // Only runs have a generation. Their input and variables are required fields, so they are emptied.
  if ("generation" in shown && "variables" in shown)
    return { ...shown, input: "null", variables: {} };
  // The output of a failed or postponed Conductor task is stored as a JSON object in its error's stack.
  const { code, stack } = shown;
  const isOutput = typeof stack === "string" && stack.startsWith("{");
  return isOutput && !(isWorker && code === "IN_PROGRESS") ? { ...shown, stack: undefined } : shown;
}

function isPlain(view: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(view);
  return prototype === Object.prototype || prototype === null;
}
