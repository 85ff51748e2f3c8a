import type { RunStep } from "../src/gen/api.ts";

/** A step of a run that began at 0. Times are milliseconds. */
export function aStep(
  name: string,
  {
    from,
    to,
    ...different
  }: Partial<RunStep> & { readonly from?: number; readonly to?: number } = {},
): RunStep {
  const at = (ms: number | undefined) => (ms === undefined ? null : new Date(ms).toISOString());
  return {
    name,
    kind: "job",
    needs: [],
    block: null,
    case: null,
    isFinally: false,
    compensates: null,
    approvers: null,
    decision: null,
    title: null,
    details: null,
    execution: null,
    state: to === undefined ? (from === undefined ? "pending" : "running") : "succeeded",
    startedAt: at(from),
    finishedAt: at(to),
    task: "t",
    jobId: null,
    attempt: null,
    jobStartedAt: null,
    signal: null,
    action: null,
    dueAt: null,
    childId: null,
    error: null,
    output: null,
    outputBytes: null,
    waitsFor: null,
    iteration: null,
    branches: null,
    ...different,
  };
}
