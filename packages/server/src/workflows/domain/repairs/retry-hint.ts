import { commandText } from "../../../base/shell/command-line.ts";

/** As all SDKs write it, with the step as a JSON string. */
const HINT = /baton runs retry RUN --happened ("(?:[^"\\\p{Cc}]|\\["\\bfnrt])*")$/mu;

/** Makes the command in the reason of a pause ready for a shell. A replay knows no namespace, and shells expand `$` in its quotes. */
export function completeRetryHint(reason: string, runId: string, namespace: string): string {
  return reason.replace(HINT, (_hint, step: string) =>
    commandText(
      { name: "runs retry", operands: [runId], flags: { happened: String(JSON.parse(step)) } },
      namespace,
    ),
  );
}
