/** All that a worker's code declares besides its tasks, and what the server answers to it. */
import { toWireSubscription } from "../../app-events/app-events.ts";
import { subscriptionsOf } from "../../app-events/subscriptions-of.ts";
import { BatonError } from "../../base/errors.ts";
import { jsonText } from "../../base/json-text.ts";
import type { ScheduleSpec } from "../../gen/baton/v1/schedule.ts";
import type { Manifest, Registration } from "../../gen/baton/v1/worker.ts";
import { schedulesOf, toWireSchedule } from "../../schedules/schedule-message.ts";
import { WORKFLOW } from "../../workflows/typed-workflow.ts";
import type { WorkerSettings } from "../options.ts";
import { schedulesRefused, subscriptionsRefused, workflowRefused } from "./refusals.ts";

/**
 * A promise only with schedules, whose inputs may have asynchronous validators. What cannot be encoded is reported, and left out.
 *
 * @throws BatonError if that is a subscription, or a workflow that declares app events
 */
export function manifestOf(settings: WorkerSettings): Manifest | Promise<Manifest> {
  const { source, version, codeVersion, databaseSchema, restartGraceMs, tasks } = settings;
  const workflows = settings.workflows.flatMap((one) => {
    try {
      const removedSteps = [...(one[WORKFLOW].function?.removed ?? [])];
      return { name: one.name, definition: jsonText("definition", one), removedSteps };
    } catch (error) {
      const refusal = workflowRefused(settings, one, error);
      if (refusal !== undefined) throw refusal;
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
      protectsOlderWork: true,
      workflows,
      subscriptions,
      schedules,
      prunes,
    };
  };
  if (declared.length === 0) return whole([]);
  // Their text can name secrets: it is part of the code, like the steps of a workflow.
  const encoded = declared.map((one) =>
    toWireSchedule({ ...one, isDefinition: true }).catch((error: unknown) =>
      schedulesRefused(settings, error),
    ),
  );
  return Promise.all(encoded).then((schedules) => whole(schedules.flatMap((one) => one ?? [])));
}

/** Reports it. @returns why the worker's app events are not in force */
export function readRegistration(
  settings: WorkerSettings,
  { refusals, warnings }: Registration,
): Error | undefined {
  for (const warning of warnings) settings.logger.warn(warning);
  const errors = refusals.map(({ kind, name, index, code, message, field }): Error | undefined => {
    const details = code === "invalid_workflow" ? { problems: [{ field, message }] } : {};
    const error = new BatonError(code, message, code === "invalid_argument" ? { index } : details);
    if (kind === "subscription") return subscriptionsRefused(settings, error);
    const workflow =
      kind === "workflow" ? settings.workflows.find((one) => one.name === name) : undefined;
    return workflow
      ? workflowRefused(settings, workflow, error)
      : schedulesRefused(settings, error);
  });
  // A workflow's subscription is refused for the same cause as the workflow, which says more.
  return errors.findLast((error) => error !== undefined);
}
