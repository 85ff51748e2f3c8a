/** Tells the server of the schedules that a worker's tasks and workflows have. */
import { schedulesOf } from "../schedules/schedule-message.ts";
import { applySchedules } from "../schedules/schedules.ts";
import { openServices } from "../transport/services.ts";
import { callUnary, REPEATED } from "../transport/unary.ts";
import type { WorkerSettings } from "./options.ts";

/** Never rejects: a schedule that the server refuses is told to the author, and the worker goes on with its jobs. */
export async function sendSchedules(settings: WorkerSettings): Promise<void> {
  const { connection, tasks, workflows, source, version, logger, onError } = settings;
  const schedules = [...tasks.values(), ...workflows].flatMap(schedulesOf);
  if (schedules.length === 0) return;
  const services = openServices(connection);
  try {
    const applied = await applySchedules(
      (request) => callUnary(services, services.schedules.apply, request, REPEATED),
      schedules,
      { source, version },
      // They are part of the code, like the steps of a workflow.
      true,
    );
    for (const { name, result } of applied) {
      if (result === "foreign") {
        const message = "a schedule of this name belongs to another source; it stays as it is";
        logger.warn(message, { schedule: name, source });
      } else if (result !== "unchanged") logger.info(`schedule ${result}`, { schedule: name });
    }
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    logger.error(`the schedules were refused: ${reason}`, { source });
    onError(error, undefined);
  } finally {
    services.close();
  }
}
