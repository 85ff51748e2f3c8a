import type { ScheduleView, TickView } from "../../src/schedules/domain/schedule-view.ts";
import { JOB_ID } from "../fake-operations.ts";

const AT = new Date("2026-11-22T10:00:00.000Z");

/** A schedule as the API shows it, without anything optional; a test says what is different. */
export function aScheduleView(different: Partial<ScheduleView> = {}): ScheduleView {
  return {
    id: JOB_ID,
    name: "report",
    rule: { cron: ["0 9 * * *"] },
    policy: {},
    target: { job: { task: "report", input: "null" } },
    summary: "every day at 09:00, UTC",
    nextAt: undefined,
    lastAt: undefined,
    lastSuccessAt: undefined,
    failureCount: 0,
    runningCount: 0,
    bufferedCount: 0,
    pause: undefined,
    source: undefined,
    createdAt: AT,
    updatedAt: AT,
    warnings: [],
    ...different,
  };
}

/** A tick that has fired. */
export function aTickView(different: Partial<TickView> = {}): TickView {
  return {
    outcome: "fired",
    cause: "rule",
    nominalAt: AT,
    lastNominalAt: AT,
    count: 1,
    isCountExact: true,
    at: AT,
    jobId: JOB_ID,
    jobState: "succeeded",
    reason: undefined,
    ...different,
  };
}
