/** The inputs with which schedules have started workflows before they were changed or deleted. Only the runs still have them. */
import type { Operations } from "../../../app/operations.ts";
import { AppError } from "../../../base/errors.ts";
import { isSameJson } from "../../../base/json/exact-json.ts";
import type { ScheduleView, StartView } from "../../../schedules/domain/schedule-view.ts";
import { memberOf } from "../domain/references.ts";
import { asObject, parseJson } from "../domain/system-output.ts";
import { inputTemplateOf } from "./executions.ts";

/** What Conductor's scheduler adds to an input. */
const ADDED = /^_(?:startedByScheduler|scheduledTime|executedTime|executionId|schedulerCron)$/;

/**
 * The input that a schedule had at a start; empty if that is not known any more.
 *
 * @param schedule undefined: it was deleted
 * @param present the input that it has now
 */
export async function inputAt(
  operations: Operations,
  { jobId, at }: StartView,
  schedule: ScheduleView | undefined,
  present: unknown,
): Promise<unknown> {
  if (schedule !== undefined && schedule.updatedAt <= at) return present;
  try {
    const options = { filter: { runIds: [jobId ?? ""] }, includePayloads: true, limit: 1 };
    const [run] = jobId === undefined ? [] : (await operations.runList(options)).items;
    if (run === undefined) return {};
    const template = await inputTemplateOf(operations, {
      name: run.workflow,
      version: run.workflowVersion,
    });
    const isGiven = ([name, value]: readonly [string, unknown]): boolean =>
      memberOf(present, [name]) !== undefined ||
      !(ADDED.test(name) || isSameJson(value, template[name]));
    return Object.fromEntries(Object.entries(asObject(parseJson(run.input))).filter(isGiven));
  } catch (error) {
    if (error instanceof AppError && error.code === "permission_denied") return {};
    throw error;
  }
}
