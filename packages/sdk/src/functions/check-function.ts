/** Replays a function's code over the history of a run, without running any step. */
import { setImmediate as nextTurn } from "node:timers/promises";

import type { StepRecord } from "../gen/baton/v1/function.ts";
import type { FunctionCheck, Run } from "../workflows/workflow-views.ts";
import { conduct, HAS_FAILED } from "./conduct.ts";
import { runCode, type DurableFunction } from "./function-task.ts";
import { FAILURE, isFinal } from "./history.ts";
import { Replay } from "./replay.ts";

/** How long the code may await something that is no step, such as an import. */
const STALL_MS = 5_000;
const quiet = (): void => undefined;
const log = { debug: quiet, info: quiet, warn: quiet, error: quiet };

export async function checkFunction(
  code: DurableFunction,
  { id, generation, input }: Pick<Run, "id" | "generation" | "input">,
  records: readonly StepRecord[],
): Promise<FunctionCheck> {
  const replay = new Replay();
  replay.add(records);
  const ended = conduct(replay, (continueAs) =>
    runCode(code, replay, input, { run: { id, generation }, log, continueAs }),
  );
  let isOver = false;
  void ended.then((end) => {
    isOver = true;
    if (end.kind === "mismatch") replay.mismatch ??= end.value;
  });
  const isBusy = (untilMs: number): boolean =>
    replay.open.size === 0 && !isOver && performance.now() < untilMs;
  do {
    const untilMs = performance.now() + STALL_MS;
    do await nextTurn();
    while (isBusy(untilMs));
  } while (replay.mismatch === undefined && replay.deliverNext());
  const { steps } = replay.history;
  const next = [...replay.open.values()].filter(
    ({ name, cancellation }) => !isFinal(steps.get(name)) && cancellation === undefined,
  );
  const isFailing = steps.has(FAILURE) && next.some(({ spec }) => spec.compensates === undefined);
  return {
    runId: id,
    mismatch: replay.mismatch ?? (isFailing ? HAS_FAILED : undefined),
    newSteps: next.map(({ name }) => name).filter((name) => !steps.has(name) && name !== FAILURE),
    unusedSteps: replay.unused.map(({ name }) => name),
  };
}
