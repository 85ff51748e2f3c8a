/** The steps by which a function replies, publishes, and reaches other runs. */
import { jsonText } from "../base/json-text.ts";
import type { StepRecord } from "../gen/baton/v1/function.ts";
import { readEnqueueOptions } from "../jobs/enqueue-options.ts";
import { parseTrusted } from "../jobs/from-wire.ts";
import { RUN_OPTIONS } from "../jobs/option-table.ts";
import { readOptions } from "../time/time-options.ts";
import {
  checkRunMessage,
  readKeyAddress,
  type RunAddress,
  type RunMessage,
} from "../workflows/run-address.ts";
import type { Replay } from "./replay.ts";
import { currentScope, type StepSpec } from "./step.ts";
import type { ReceivedMessage, StepTimeout } from "./workflow-context.ts";

/**
 * Records a reply or a published value. It resolves at once, so that the record shares the checkpoint of the next step, which starts
 * only after that. The function has gone on by then, so no stop may cancel it.
 */
export function post(replay: Replay, spec: Omit<StepSpec, "work">, value: unknown): Promise<void> {
  const request = value === undefined ? undefined : Buffer.from(jsonText(spec.name, value));
  const scope = { ...currentScope.getStore(), isCleanUp: true, branches: [] };
  currentScope.run(scope, () => replay.create({ ...spec, work: { request, fillsSecrets: false } }));
  return Promise.resolve();
}

export function receivedOf(replay: Replay, { name, output, arrival }: StepRecord): ReceivedMessage {
  // Named after its wait, since replies can come in any order.
  const spec = {
    name: name.replace("signal:", "reply:").replace(/~(?=\d+$)/, "#"),
    kind: "reply",
    arrival,
  };
  return {
    payload: output && parseTrusted(output, "payload"),
    reply: (value) => post(replay, spec, value ?? null),
  };
}

/** @throws BatonError invalid_argument */
export function outgoingStep(
  kind: "send" | "ask" | "join",
  to: RunAddress,
  message: RunMessage | undefined,
  options: StepTimeout = {},
): Omit<StepSpec, "name"> {
  // A look ahead makes results up as functions. Anywhere else, the server refuses the step.
  const parts = [to, typeof to === "object" && to?.key, message, message?.name, message?.id];
  if (parts.some((part) => typeof part === "function"))
    return { kind, work: { fillsSecrets: false } };
  if (message !== undefined) checkRunMessage(message);
  const { timeoutMs } = readOptions(options, ["timeoutMs"]);
  const request = Buffer.from(jsonText("step", { ...addressOf(to), ...message, timeoutMs }));
  return { kind, work: { request, fillsSecrets: false } };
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
