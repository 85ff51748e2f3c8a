/** `ctx.saveCheckpoint` and `ctx.loadCheckpoint`: the checks and the JSON, which are the same in a worker, an isolated process and a test. */
import { BatonError, refuse } from "../base/errors.ts";
import { findMember } from "../base/find-member.ts";
import { ownJson } from "../base/json-text.ts";
import { CHECKPOINT_BYTES_MAX } from "../base/limits.ts";
import { memberAt } from "../base/member-at.ts";
import { redactJson, Redactor } from "../base/redactor.ts";
import { shown } from "../base/shown.ts";
import { trusted } from "../base/trusted.ts";
import { Fatal } from "../jobs/control-errors.ts";
import { refuseTransactionIn } from "../outbox/misplaced.ts";
import { integerProblem, readValue } from "../values/large-integers.ts";
import type { Attempt } from "./attempt.ts";

/** Keeps checkpoints as JSON text. The calls of one attempt take effect in their order. */
export interface CheckpointStore {
  load(attempt: Attempt): Promise<string | undefined>;
  save(attempt: Attempt, json: string): Promise<void>;
}

/** @throws BatonError invalid_argument, payload_too_large */
export function checkpointJson(attempt: Attempt, value: unknown): string {
  refuseTransactionIn("checkpoint", value);
  const json = ownJson("checkpoint", value, attempt.largeIntegers);
  // Only a retry reads the checkpoint, so tests would seldom show that a `Date` comes back as a string.
  const converted = findMember(value, (one) => typeof memberAt(one, "toJSON") === "function");
  if (converted !== undefined)
    refuse(
      `checkpoint${converted.path} must be plain JSON, got ${shown(converted.value)}, which the next attempt would get in another form; save the result of its toJSON()`,
    );
  const problem = problemOf(attempt, json);
  if (problem !== undefined) refuse(problem);
  const bytes = Buffer.byteLength(json);
  if (bytes > CHECKPOINT_BYTES_MAX) {
    throw new BatonError(
      "payload_too_large",
      `checkpoint must be at most ${CHECKPOINT_BYTES_MAX} bytes of JSON, got ${bytes}; store large values elsewhere and save a reference to them`,
      { bytes, bytesMax: CHECKPOINT_BYTES_MAX },
    );
  }
  // Results are redacted instead. But the next attempt would continue from a checkpoint that differs from the saved one.
  const { secrets } = attempt.job;
  if (secrets && redactJson(json, new Redactor(secrets.secrets).data) !== json)
    refuse(
      "checkpoint must not contain a secret of the job's input; read it from the input in each attempt",
    );
  return json;
}

/** @throws Fatal invalid_input: other code has saved a large integer */
export async function loadCheckpoint<Checkpoint>(
  store: CheckpointStore,
  attempt: Attempt,
): Promise<Checkpoint | undefined> {
  const json = await store.load(attempt);
  attempt.position = json ?? "";
  if (json === undefined) return undefined;
  const problem = problemOf(attempt, json);
  if (problem !== undefined) throw new Fatal(problem, { code: "invalid_input" });
  return trusted(readValue(json, attempt.largeIntegers));
}

function problemOf({ largeIntegers }: Attempt, json: string): string | undefined {
  return integerProblem("checkpoint", json, { largeIntegers, owner: "the task" });
}
