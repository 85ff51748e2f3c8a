/** The steps by which a function replies, publishes, and reaches other runs. */
import { jsonText } from "../base/json-text.ts";
import { trusted } from "../base/trusted.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { readEnqueueOptions } from "../jobs/enqueue-options.ts";
import { RUN_OPTIONS } from "../jobs/option-table.ts";
import { readOptions } from "../time/time-options.ts";
import {
  checkRunMessage,
  readKeyAddress,
  type RunAddress,
  type RunMessage,
} from "../workflows/run-address.ts";
import { readValue } from "../values/large-integers.ts";
import { posting, type StepSpec } from "./core/step.ts";
import { asCleanUp, type Steps } from "./program.ts";
import { written } from "./stored-bytes.ts";
import type { ReceivedMessage, StepTimeout } from "./workflow-context.ts";

/**
 * Records a reply or a published value. It resolves at once, so that the record shares a checkpoint with the next step, which starts only
 * after that commit. The record counts as clean-up: the function has already gone on, so a stop must not cancel it.
 */
export function post(steps: Steps, spec: Omit<StepSpec, "work">, value: unknown): Promise<void> {
  const work = written(steps, value, (one) =>
    posting(one === undefined ? undefined : jsonText(spec.name, one)),
  );
  void asCleanUp(() => steps.create({ ...spec, work }));
  return Promise.resolve();
}

export function receivedOf(steps: Steps, { name, output, arrival }: StepRecord): ReceivedMessage {
  // A reply is named after the wait that received its message, because the code can reply in any order.
  const spec = {
    name: name.replace("signal:", "reply:").replace(/~(?=\d+$)/, "#"),
    kind: "reply",
    arrival,
  };
  return {
    payload: output && trusted(readValue(String(output), steps.largeIntegers)),
    reply: (value) => post(steps, spec, value ?? null),
  };
}

/** @throws BatonError invalid_argument */
export function outgoingStep(
  kind: "send" | "ask" | "join",
  to: RunAddress,
  message: RunMessage | undefined,
  options: StepTimeout = {},
): Omit<StepSpec, "name"> {
  if (message !== undefined) checkRunMessage(message);
  const { timeoutMs } = readOptions(options, ["timeoutMs"]);
  return { kind, work: posting(jsonText("step", { ...addressOf(to), ...message, timeoutMs })) };
}

function addressOf(to: RunAddress): object {
  if (typeof to === "string") return { runId: to };
  const keyed = readKeyAddress(to);
  if (to.start === undefined) return keyed;
  const { input, ...given } = to.start;
  const { delayMs, runAt, ...options } = readOptions(given, Object.keys(RUN_OPTIONS));
  const read = readEnqueueOptions({ delayMs, runAt });
  return { ...keyed, start: { ...options, input, delayMs: read.delayMs, runAt: read.runAt } };
}
