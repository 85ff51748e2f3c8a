/** Tells a server that knows no manifests of the schedules that a worker's tasks and workflows have. */
import { BatonError } from "../../base/errors.ts";
import type { ScheduleSpec } from "../../gen/baton/v1/schedule.ts";
import { openServices } from "../../transport/services.ts";
import { callUnary, REPEATED } from "../../transport/unary.ts";
import type { WorkerSettings } from "../options.ts";

/** The errors that a single schedule can cause. The server then applies none of the others. */
const REFUSALS: readonly string[] = [
  "invalid_argument",
  "invalid_input",
  "payload_too_large",
  "permission_denied",
];

/** Never rejects: a refused schedule is reported, and the worker goes on with the others and with its jobs. */
export async function sendSchedules(
  settings: WorkerSettings,
  schedules: ScheduleSpec[],
): Promise<void> {
  const { connection, source, version, logger } = settings;
  if (schedules.length === 0) return;
  const services = openServices(connection);
  try {
    const request = { source, version, schedules, isPruning: false };
    const { schedules: applied } = await callUnary(
      services,
      services.schedules.apply,
      request,
      REPEATED,
    );
    for (const { name, result } of applied) {
      if (result === "foreign") {
        const message = "a schedule of this name belongs to another source; it stays as it is";
        logger.warn(message, { schedule: name, source });
      } else if (result !== "unchanged") logger.info(`schedule ${result}`, { schedule: name });
    }
  } catch (error) {
    if (schedules.length > 1 && error instanceof BatonError && REFUSALS.includes(error.code)) {
      for (const one of schedules) await sendSchedules(settings, [one]);
      return;
    }
    schedulesRefused(settings, error);
  } finally {
    services.close();
  }
}

export function schedulesRefused(
  { logger, onError, source }: WorkerSettings,
  error: unknown,
): undefined {
  const reason = error instanceof Error ? error.message : String(error);
  logger.error(`the schedules were refused: ${reason}`, { source });
  onError(error, undefined);
}
