import type {
  RunView,
  WorkflowDetails,
  WorkflowView,
} from "../../src/workflows/runs/domain/run-view.ts";

const AT = new Date("2026-11-22T10:00:00.000Z");

export function aWorkflowView(different: Partial<WorkflowView> = {}): WorkflowView {
  const definition = { name: "w", steps: { a: { task: "t" } } };
  return { name: "w", version: 1, createdAt: AT, definition, ...different };
}

/** A workflow with the steps of a run. */
export function aWorkflowDetails(): WorkflowDetails {
  return { ...aWorkflowView(), steps: aRunView().steps };
}

/** A run with one step, of which everything is known. */
export function aRunView(different: Partial<RunView> = {}): RunView {
  return {
    id: "01a20136-0000-7000-8000-000000000001",
    workflow: "w",
    workflowVersion: 1,
    state: "failed",
    startedAt: AT,
    finishedAt: AT,
    error: { code: "Error", message: "no" },
    parentId: "01a20136-0000-7000-8000-000000000002",
    correlationId: "c",
    tags: ["t"],
    limitKey: "k",
    isWaiting: false,
    generation: 1,
    stepCount: 0,
    unresolved: [],
    unresolvedCount: 0,
    warnings: [],
    codeVersions: [],
    pause: { at: AT, by: "b", reason: "r" },
    input: "1",
    output: "2",
    variables: { v: 1 },
    steps: [
      {
        name: "a",
        kind: "each",
        needs: ["b"],
        block: "c",
        case: "d",
        isFinally: false,
        state: "failed",
        startedAt: AT,
        finishedAt: AT,
        task: "t",
        jobId: "01a20136-0000-7000-8000-000000000003",
        attempt: 2,
        jobStartedAt: AT,
        signal: "s",
        dueAt: AT,
        childId: "01a20136-0000-7000-8000-000000000004",
        error: { code: "Error", message: "no" },
        output: undefined,
        iteration: 1,
        branches: {
          count: 4,
          started: 3,
          running: 2,
          failed: 1,
          failures: [{ branch: 0, jobId: "j", childId: "c" }],
        },
      },
    ],
    ...different,
  };
}
