/** All that a worker's code declares besides its tasks, and what the server answers to it. */
import { toWireSubscription } from "../../app-events/app-events.ts";
import { subscriptionsOf } from "../../app-events/subscriptions-of.ts";
import { jsonText } from "../../base/json-text.ts";
import type { ScheduleSpec } from "../../gen/baton/v1/schedule.ts";
import type { Manifest, Registration } from "../../gen/baton/v1/worker.ts";
import { schedulesOf, toWireSchedule } from "../../schedules/schedule-message.ts";
import { WORKFLOW } from "../../workflows/typed-workflow.ts";
import type { WorkerSettings } from "../options.ts";
import { errorOf } from "./refusals.ts";

/**
 * A promise only with schedules, whose inputs may have asynchronous validators.
 *
 * @param onInvalid gets the error of a workflow or schedule that cannot be encoded, which is then left out. By default, it is thrown
 */
export function manifestOf(
  settings: WorkerSettings,
  onInvalid = (error: unknown): undefined => {
    throw error;
  },
): Manifest | Promise<Manifest> {
  const { source, version, codeVersion, databaseSchema, restartGraceMs, tasks } = settings;
  const workflows = settings.workflows.flatMap((one) => {
    try {
      const removedSteps = [...(one[WORKFLOW].function?.removed ?? [])];
      return { name: one.name, definition: jsonText("definition", one), removedSteps };
    } catch (error) {
      onInvalid(error);
      return [];
    }
  });
  const subscriptions = subscriptionsOf(tasks.values(), settings.workflows).map(({ spec }) =>
    toWireSubscription(spec),
  );
  const declared = [...tasks.values(), ...settings.workflows].flatMap(schedulesOf);
  const whole = (encoded: ScheduleSpec[]): Manifest => {
    const hasAll = encoded.length === declared.length;
    const isPruning = settings.prune && workflows.length === settings.workflows.length;
    const prunes = isPruning ? ["task", "subscription", ...(hasAll ? ["schedule"] : [])] : [];
    // Without the whole list, a renamed schedule would fire twice or not at all.
    const schedules = hasAll || !settings.prune ? encoded : [];
    return {
      source,
      version,
      codeVersion,
      databaseSchema,
      restartGraceMs,
      stopsIfRefused: true,
      workflows,
      subscriptions,
      schedules,
      prunes,
    };
  };
  if (declared.length === 0) return whole([]);
  // Their text can name secrets: it is part of the code, like the steps of a workflow.
  const encoded = declared.map((one) =>
    toWireSchedule({ ...one, isDefinition: true }).catch(onInvalid),
  );
  return Promise.all(encoded).then((schedules) => whole(schedules.flatMap((one) => one ?? [])));
}

/** Reports it. @returns why the worker's declarations are not in force */
export function readRegistration(
  settings: WorkerSettings,
  { refusals, warnings }: Registration,
): Error | undefined {
  for (const warning of warnings) settings.logger.warn(warning);
  const errors = refusals.map((refusal) => errorOf(settings, refusal));
  for (const error of errors) {
    settings.logger.error(error.message);
    settings.onError(error, undefined);
  }
  // A workflow's subscription is refused for the same cause as the workflow, which comes later and says more.
  return errors.at(-1);
}
