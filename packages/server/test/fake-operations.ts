import { PERMISSIONS } from "../src/base/scope.ts";
import type { Entrance } from "../src/app/entrance.ts";
import { DECLARATIONS, type Operations } from "../src/app/operations.ts";
import type { JobEventView, JobView } from "../src/engine/jobs/domain/job-view.ts";

export const JOB_ID = "0190a6b2-7c3e-7000-8000-000000000001";

/** A queued job as the API shows it. */
export function aJob(overrides: Partial<JobView> = {}): JobView {
  return {
    id: JOB_ID,
    task: "echo",
    queue: "default",
    state: "queued",
    priority: 0,
    attempt: 0,
    maxAttempts: 3,
    failureCount: 0,
    tags: [],
    createdAt: new Date("2026-11-22T10:00:00.000Z"),
    ...overrides,
  };
}

/** A change of a job's state. */
export function anEvent(sequence: number, overrides: Partial<JobEventView> = {}): JobEventView {
  return {
    sequence,
    at: new Date("2026-11-22T10:00:00.000Z"),
    jobId: JOB_ID,
    task: "echo",
    queue: "default",
    state: "queued",
    attempt: 0,
    ...overrides,
  };
}

/** An entrance that leads to these operations, whichever namespace is named. */
export function entranceTo(operations: Operations): Entrance {
  return { enter: () => operations, enterAs: () => operations };
}

/** Operations of which only the given ones may be called; any other call fails the request. */
export function fakeOperations(given: Partial<Operations> = {}): Operations {
  const refuse = (name: string) => (): never => {
    throw new Error(`the test did not expect a call of ${name}`);
  };
  const refusing = Object.fromEntries(
    Object.keys(DECLARATIONS).map((name) => [name, refuse(name)]),
  );
  return {
    ...(refusing as Record<keyof typeof DECLARATIONS, () => never>),
    callerName: "test",
    namespace: "default",
    noteDenied: () => undefined,
    refusalOf: () => undefined,
    requestRecord: refuse("requestRecord"),
    runTokenOpen: async () => ({
      ...{ namespace: "default", runId: JOB_ID, expiresAtMs: Date.now() + 60_000 },
      ...{ streams: ["t"], messages: [], state: ["t"] },
    }),
    whoAmI: async () => ({ name: "test", roles: [], permissions: PERMISSIONS }),
    ...given,
  };
}
