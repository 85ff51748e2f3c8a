/**
 * Release 0.5 sent a `Buffer` or a typed array inside JSON as an object, and an instance with only private fields as `{}`. A replay
 * writes the inputs of recorded steps again, and a refusal would lead the run down another path. So a run that began under that release
 * goes on sending these objects.
 */
import { wasAcceptedEarlier } from "../base/json-text.ts";
import { trusted } from "../base/trusted.ts";
import type { Steps } from "./program.ts";

/** Makes the request of a step from a value. @throws what `write` throws */
export function written<Value, Request>(
  { replay: { history } }: Steps,
  value: Value,
  write: (value: Value) => Request,
): Request {
  try {
    return write(value);
  } catch (error) {
    const isEarlierRun =
      history.hasOlderPast || (history.rules !== undefined && !history.failsUnhandled);
    if (!isEarlierRun || !wasAcceptedEarlier(error)) throw error;
    return write(trusted(asPlainObjects(value)));
  }
}

function asPlainObjects(value: unknown): unknown {
  if (ArrayBuffer.isView(value)) return JSON.parse(JSON.stringify(value));
  if (Array.isArray(value)) return value.map(asPlainObjects);
  if (typeof value !== "object" || value === null || "toJSON" in value) return value;
  const members = Object.entries(value).map(([key, one]) => [key, asPlainObjects(one)]);
  return Object.fromEntries(members);
}
