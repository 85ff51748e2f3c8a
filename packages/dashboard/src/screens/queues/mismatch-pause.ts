/**
 * Whether Baton itself has paused a run, because the code does not fit the run's history or because the run has a question. A resume does
 * not help then: the run would pause again. It continues when a worker with code that fits connects, or when it gets its answer.
 */
export function isMismatchPause({ by }: { readonly by: string | null }): boolean {
  return by === "baton";
}

/** Whether a run has paused itself to ask about a step. The reason of such a pause ends with the command that answers it. */
export function isQuestionPause(pause: {
  readonly by: string | null;
  readonly reason: string | null;
}): boolean {
  return (
    isMismatchPause(pause) && / runs retry \S+ --(happened|reversed)\b/.test(pause.reason ?? "")
  );
}

/** A reason without its advice about a held step. That advice ends with a command that would skip a refund, and the dialog asks instead. */
export function withoutHeldAdvice(reason: string): string {
  return reason.replace(/ If it must take effect again, .* --happened\b.*/, "");
}
