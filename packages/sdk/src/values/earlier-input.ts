/**
 * After a retry, a child run keeps its finished steps only if it is called with the same input. The server cannot compare encrypted inputs,
 * least of all after a key rotation. So the worker compares them, and if they are equal, sends the payload that the child already has.
 */
import { isDeepStrictEqual } from "node:util";

import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { LeasedJob } from "../gen/baton/v1/worker.ts";
import { textOf } from "./bytes.ts";
import { membersOf, replaceMembers } from "./json-scanner.ts";
import { escapeOpaque, hasOpaque } from "./opaque.ts";

/** Whether a record calls a workflow, and may find the child run of an earlier call. */
export function mayContinueChild({ input }: LeasedJob, record: StepRecord | undefined): boolean {
  if (record?.kind !== "workflow" || record.state !== "waiting") return false;
  // The two counters follow the run's input in the JSON, which is not worth parsing. The epoch grows with each generation and each repair.
  const tail = String(input.subarray(input.lastIndexOf('"generation":')));
  const [, generation, epoch] = /^"generation":(\d+),"epoch":(\d+)/.exec(tail) ?? [];
  return record.compensates !== "" || !(Number(epoch) < Number(generation));
}

/**
 * @param payload the child's input @param json its content
 * @returns the request with an input that the server can compare; undefined if the input has changed
 */
export async function withEarlierInput(
  request: Buffer,
  payload: string,
  json: string,
): Promise<string | undefined> {
  const members = (await membersOf(request, 0)).filter(({ name }) => name === "input");
  const [given = "null"] = members.map(({ start, end }) => textOf(request.subarray(start, end)));
  const repeated = () => replaceMembers(request, members, async () => payload, escapeOpaque);
  if (given === json) return repeated();
  const [next, earlier] = [given, json].map((text): unknown => JSON.parse(text));
  // The child's input is not opaque, so this one is sent unsealed if it is a part of it, which reveals nothing new. The rest are defaults
  // of the child's schema, which the server will add again.
  if (!hasOpaque(payload))
    return isPartOf(next, earlier) ? escapeOpaque(String(request)) : undefined;
  // Only the order of members may differ, not a digit that parsing has lost.
  const isExact = JSON.stringify(next) === given && JSON.stringify(earlier) === json;
  return isExact && isDeepStrictEqual(next, earlier) ? repeated() : undefined;
}

function isPartOf(part: unknown, whole: unknown): boolean {
  if (!(part instanceof Object && whole instanceof Object)) return part === whole || part === null;
  return Object.entries(part).every(
    ([name, member]) => Object.hasOwn(whole, name) && isPartOf(member, Reflect.get(whole, name)),
  );
}
