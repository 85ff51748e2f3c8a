/** Passes an attempt of a step through middleware, which can neither repeat its effect nor hide its outcome. */
import { Fatal } from "../jobs/control-errors.ts";
import { returned, threw } from "../worker/execute.ts";
import { messageOf } from "../worker/job-error.ts";
import { handled } from "./around-enqueue.ts";
import type { StepInfo, StepMiddleware } from "./middleware.ts";

/** Never settles while the code runs. */
export async function aroundStep(
  [layer, ...inner]: readonly StepMiddleware[],
  step: StepInfo,
  run: () => unknown,
): Promise<unknown> {
  if (layer === undefined) return run();
  let called: Promise<unknown> | undefined;
  let isOver = false;
  const next = (): Promise<unknown> => {
    if (called === undefined && !isOver) called = handled(aroundStep(inner, step, run));
    return called ?? handled(Promise.reject(notCalled()));
  };
  const own = await (async () => layer(step, next))().then(returned, threw);
  isOver = true;
  if (called === undefined) throw own.kind === "threw" ? own.error : notCalled();
  const result = await called.catch((error: unknown) => {
    throw own.kind === "threw" ? own.error : error;
  });
  if (own.kind === "threw")
    step.log.warn(
      `step middleware failed after ${step.name} had succeeded: ${messageOf(own.error)}`,
    );
  return result;
}

function notCalled(): Fatal {
  return new Fatal("step middleware must call next before it returns", {
    code: "middleware_failed",
  });
}
