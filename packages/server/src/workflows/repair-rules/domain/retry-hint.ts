/** The command in the reason of a pause. A replay cannot write it: it knows no namespace, and shells expand `$` in its quotes. */
import { cutText } from "../../../base/cut-text.ts";
import { isJsonObject } from "../../../base/json/exact-json.ts";
import { REASON_CHARACTERS_MAX } from "../../../base/limits.ts";
import { commandText } from "../../../base/shell/command-line.ts";

/** Why a run pauses itself. */
export interface Pause {
  readonly reason: string;
  /** The run goes on if an operator gives `step` this answer, by default `happened`. `text` is the reason up to that command. */
  readonly accept?:
    | { readonly text: string; readonly step: string; readonly answer?: "reversed" }
    | undefined;
}

/** The pause of a run that has come to a held step. */
export function heldPause(step: string, prefix = ""): Pause {
  const text = `${prefix}Step ${step} took effect before the repair, and an earlier step has run again since. If it must take effect again, as a refund must, send --again instead. Only if its old effect is enough:`;
  return { reason: text, accept: { text, step } };
}

/** The pause of a graph that has come to a held loop or `each` whose finished work it cannot use. */
export function lostWorkPause(step: string): Pause {
  const text = `Step ${step} had finished some work before the repair, and must start from its beginning, as after a change of its list. To keep that work, cancel this run, and start one for the work that is left. Or reverse that work by hand, and then:`;
  return { reason: text, accept: { text, step, answer: "reversed" } };
}

/** @param accept the member of a worker's result, unchecked @param prefix goes before the worker's words */
export function readPause(reason: string, accept: unknown, prefix: string): Pause {
  const { text, step } = isJsonObject(accept) ? accept : {};
  const isGiven = typeof text === "string" && typeof step === "string";
  return { reason: prefix + reason, accept: isGiven ? { text: prefix + text, step } : undefined };
}

/** The reason as it is stored, with a command that is ready for a shell. */
export function pauseReason(
  pause: Pause,
  {
    runId,
    namespace,
    repairCount,
  }: { readonly runId: string; readonly namespace: string; readonly repairCount: number },
): string {
  const reason = cutText(pause.reason, REASON_CHARACTERS_MAX);
  const { accept } = pause;
  // No step has a longer name, and the stored reason must stay bounded.
  if (accept === undefined || accept.step.length > REASON_CHARACTERS_MAX) return reason;
  const flags = { [accept.answer ?? "happened"]: accept.step, "repair-count": String(repairCount) };
  const command = commandText({ name: "runs retry", operands: [runId], flags }, namespace);
  return `${cutText(accept.text, REASON_CHARACTERS_MAX).trimEnd()} ${command}`;
}
