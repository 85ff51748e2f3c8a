/** Decides what a settlement means for the job. */
import { ownJson } from "../base/json-text.ts";
import { invalidInput } from "../base/schema.ts";
import { controlOf } from "../jobs/control-errors.ts";
import { isFatal, type FatalErrors } from "../jobs/fatal-errors.ts";
import type { LargeIntegers } from "../values/large-integers.ts";
import type { Ending, StopReason } from "./attempt.ts";
import type { Settlement } from "./execute.ts";
import { messageOf, toWireError, wireError } from "./job-error.ts";
import { isRefusedInput } from "./refused-input.ts";

/** What the decision depends on beside the settlement. */
export interface EndingFacts {
  readonly task: string;
  readonly knownTasks: readonly string[];
  /** Set when the attempt had been told to stop. */
  readonly stopReason: StopReason | undefined;
  /** Largest result that the server takes. */
  readonly resultBytesMax: number;
  /** Of a durable function, whose result has its output as `value`: the limit that errors name. */
  readonly outputBytesMax?: number | undefined;
  /** As the task, the step or the worker declares them. */
  readonly fatal?: readonly (FatalErrors | undefined)[];
  readonly largeIntegers?: LargeIntegers;
}

/**
 * The ending of an attempt. A handler that returns has succeeded, even after it was told to stop: the work is done. One
 * that throws after it was told to stop has stopped.
 */
export function classifyOutcome(settlement: Settlement, facts: EndingFacts): Ending {
  switch (settlement.kind) {
    case "ended":
      return settlement.ending;
    case "returned":
      return encodeResult(settlement.value, facts);
    case "threw":
      return facts.stopReason === undefined
        ? classifyError(settlement.error, facts)
        : endingOfStop(facts.stopReason, messageOf(settlement.error));
    case "unknown_task":
      return {
        kind: "failed",
        error: wireError(
          "task_not_found",
          `this worker has no task "${facts.task}"; it has ${facts.knownTasks.join(", ")}`,
        ),
      };
    case "unreadable_input":
      return {
        kind: "failed",
        error: toWireError(settlement.error, "invalid_input"),
        ...(isRefusedInput(settlement.error) && { isUnstarted: true }),
      };
    case "invalid_input": {
      const error = invalidInput(facts.task, settlement);
      return {
        kind: "failed",
        error: wireError("invalid_input", error.message),
        isUnstarted: true,
      };
    }
  }
}

/** The ending of an attempt that was told to stop and did, or was abandoned. */
export function endingOfStop(reason: StopReason, message: string): Ending {
  switch (reason) {
    case "cancelled":
      return { kind: "cancelled", error: wireError("cancelled", message) };
    case "timed_out":
    case "heartbeat_timed_out":
    case "deadline_exceeded":
      return { kind: "timed_out", error: wireError(reason, message) };
    case "worker_stopped":
    case "lease_lost":
      return { kind: "lost", error: wireError(reason, message) };
  }
}

function classifyError(error: unknown, { fatal = [] }: EndingFacts): Ending {
  const control = controlOf(error);
  if (control === undefined)
    return { kind: isFatal(error, ...fatal) ? "failed" : "retry", error: toWireError(error) };
  switch (control.kind) {
    case "fatal":
      return {
        kind: "failed",
        error: toWireError(error, control.code),
        ...(isRefusedInput(error) && { isUnstarted: true }),
      };
    case "retry_after":
      return { kind: "retry", error: toWireError(error), delayMs: control.delayMs };
    case "snooze":
      return control.closesLimits === undefined
        ? { kind: "snoozed", delayMs: control.delayMs }
        : {
            kind: "snoozed",
            delayMs: control.delayMs,
            closesLimits: true,
            ...(control.limit !== undefined && { closedLimit: control.limit }),
          };
    case "cancelled":
      return { kind: "cancelled", error: toWireError(error, "cancelled") };
  }
}

function encodeResult(value: unknown, facts: EndingFacts): Ending {
  if (value === undefined || typeof value === "function" || typeof value === "symbol")
    return { kind: "succeeded", result: undefined };
  let json: string;
  try {
    json = ownJson("result", value, facts.largeIntegers);
  } catch (error) {
    // The next attempt would return the same: there is no use in trying again.
    return { kind: "failed", error: wireError("invalid_result", messageOf(error)) };
  }
  const result = Buffer.from(json);
  if (result.length <= facts.resultBytesMax) return { kind: "succeeded", result };
  const { outputBytesMax } = facts;
  const isWrapped = outputBytesMax !== undefined && value instanceof Object && "value" in value;
  const bytes = isWrapped
    ? Buffer.byteLength(ownJson("result", value.value ?? null, facts.largeIntegers))
    : result.length;
  return {
    kind: "failed",
    error: wireError(
      "payload_too_large",
      `result is ${bytes} bytes of JSON, the server takes ${outputBytesMax ?? facts.resultBytesMax}; ` +
        "its setting is BATON_VALUE_BYTES_MAX",
    ),
  };
}
