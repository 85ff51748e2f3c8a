/** Operations that pause and resume anything, whichever module it belongs to. */
import { cutText } from "../../base/cut-text.ts";
import { AppError } from "../../base/errors.ts";
import { KEY_CHARACTERS_MAX, NAME_CHARACTERS_MAX, PAUSES_MAX } from "../../base/limits.ts";
import { isPlain, type SpecProblem } from "../../base/names.ts";
import { IN_NAMESPACE, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import type { Permission } from "../../base/scope.ts";
import { commandText } from "../../base/shell/command-line.ts";
import { read } from "../../db/read.ts";
import { withRetry } from "../../db/retry.ts";
import { checkReason } from "../../engine/jobs/domain/check-spec.ts";
import {
  splitKeyName,
  type Pausable,
  type Pause,
  type PauseRequest,
} from "../../engine/pauses/domain/pause.ts";
import { hasPermits } from "../../engine/limits/domain/job-limit.ts";
import type { JobLimit } from "../../engine/limits/domain/limit-view.ts";
import { limitNotFound } from "../../engine/limits/operations/limits.ts";
import { requireTask } from "../../engine/queues/operations/tasks.ts";
import { limitList } from "../../engine/limits/store/job-limit.ts";
import { pauseList } from "../../engine/pauses/store/pause.ts";
import { workerIsKnown } from "../../engine/workers/store/worker.ts";
import { beginPause, endPause } from "../../engine/changes/transactions/change-pauses.ts";
import { SCHEDULE_CHANGES } from "../../schedules/operations/schedule-changes.ts";
import type { ScheduleContext } from "../../schedules/operations/schedule-views.ts";
import type { WorkflowContext } from "../../workflows/context.ts";
import { RUN_CHANGES } from "../../workflows/repairs/operations/run-changes.ts";
import { runGet } from "../../workflows/runs/operations/run-reads.ts";
import { WORKFLOWS } from "../../workflows/definitions/operations/workflows.ts";

type HoldContext = ScheduleContext & WorkflowContext;

/** These kinds have operations of their own for pausing. A caller that is refused there must not succeed here. */
const OWN_PERMISSIONS: Partial<Record<Pausable["kind"], readonly Permission[]>> = {
  queue: ["queues:change"],
  run: ["runs:change"],
  schedule: ["schedules:change"],
};

const CHANGES = {
  ...IN_NAMESPACE,
  permission: "holds:change",
  alsoNeeds: (_context: HoldContext, { kind }: Pausable) => OWN_PERMISSIONS[kind] ?? [],
  object: ({ kind, name }: Pausable) => [name, `(${kind})`].join(" ").trim(),
  payloads: "none",
} as const;

export const HOLDS = {
  /** Everything that is paused, the latest first; at most 10,000. */
  holdList: operation({
    ...IN_NAMESPACE,
    permission: "holds:read",
    object: "none",
    payloads: "none",
    run: ({ reads, namespaceId }: HoldContext) =>
      read(reads, () => pauseList(reads, namespaceId, PAUSES_MAX)),
  }),
  /**
   * Pauses something: it starts nothing new, and what runs goes on. What is paused gets the new reason and end.
   *
   * @throws AppError invalid_argument, resource_exhausted, and the error of what does not exist. A queue is created
   */
  holdSet: operation({
    ...CHANGES,
    run: async (context: HoldContext, given: Pausable, request: PauseRequest): Promise<Pause> => {
      const { db, namespaceId, caller, announce } = context;
      const target = named(context, given);
      const { kind, name } = target;
      const { reason, until, thenStops } = request;
      refuse(checkReason(reason));
      if (thenStops === true && kind !== "worker") {
        refuse({ field: "thenStops", message: "thenStops can only be given for a worker" });
      }
      if (kind === "schedule") {
        const { pause } = await SCHEDULE_CHANGES.schedulePause.run(context, name, {
          reason,
          until,
        });
        return { at: new Date(), by: caller.name, ...pause, kind, name };
      }
      if (kind === "run") {
        refuse(until && { field: "until", message: "until cannot be given for a run." });
        await RUN_CHANGES.runPause.run(context, name, reason);
        const { pause } = await runGet(context, name);
        return { at: new Date(), by: caller.name, ...pause, kind, name };
      }
      await requireTarget(context, target);
      const { pause, effects } = await withRetry(db, () =>
        beginPause(db, namespaceId, { ...target, reason, until, thenStops, by: caller.name }),
      );
      announce(effects);
      await settleDeployment(context, target);
      return pause;
    },
  }),
  /** @throws AppError not_paused, schedule_not_found, run_not_found, run_finished */
  holdLift: operation({
    ...CHANGES,
    run: async (context: HoldContext, given: Pausable): Promise<void> => {
      const { db, namespaceId, announce } = context;
      const target = named(context, given);
      if (target.kind === "schedule")
        return void (await SCHEDULE_CHANGES.scheduleResume.run(context, target.name));
      if (target.kind === "run") return RUN_CHANGES.runResume.run(context, target.name);
      // PostgreSQL takes no NUL in a text, not even to find nothing.
      if (!isPlain(target.name)) throw notPaused(target, context.namespace);
      // If the answer to the commit was lost, the retry finds no pause. That counts as a success.
      const { wasPaused, effects } = await withRetry(db, async (isRepeat) => {
        const ended = await endPause(db, namespaceId, target);
        return { ...ended, wasPaused: ended.wasPaused || isRepeat };
      });
      if (!wasPaused) throw notPaused(target, context.namespace);
      announce(effects);
      await settleDeployment(context, target);
    },
  }),
};

/** A paused worker has no say in which code is in force, and a blue/green switch must be complete when its command returns. */
async function settleDeployment(context: HoldContext, { kind }: Pausable): Promise<void> {
  // The pause itself has been stored, so a failure is left to the loop that applies manifests.
  if (kind === "worker") await context.manifests.settle(context.namespaceId).catch(() => undefined);
}

function named({ namespace }: HoldContext, { kind, name }: Pausable): Pausable {
  return { kind, name: kind === "namespace" && name === "" ? namespace : name };
}

async function requireTarget(context: HoldContext, { kind, name }: Pausable): Promise<void> {
  const { db, lanes, namespaceId, namespace } = context;
  switch (kind) {
    case "queue":
      return lanes.ensureQueue(namespaceId, name);
    case "task":
      return void (await requireTask(context, name));
    case "workflow":
      return void (await WORKFLOWS.workflowGet.run(context, name));
    case "worker":
      if (isPlain(name) && (await withRetry(db, () => workerIsKnown(db, namespaceId, name)))) {
        return;
      }
      throw new AppError(
        "worker_not_found",
        `Worker ${JSON.stringify(name)} not found. "${commandText({ name: "workers" }, namespace)}" lists names and ids.`,
      );
    case "namespace":
      if (name === namespace) return;
      throw new AppError(
        "invalid_argument",
        `name must be ${JSON.stringify(namespace)}, the namespace of the call, got ${JSON.stringify(cutText(name, 200))}.`,
        { field: "name" },
      );
    case "key": {
      const { limit: wanted } = splitKeyName(name);
      const limits = await withRetry(db, () => limitList(db, namespaceId));
      const limit = limits.find((one) => one.name === wanted);
      if (limit === undefined) throw limitNotFound(wanted);
      refuse(checkKeyName(limit, name));
      return;
    }
    case "run":
    case "schedule":
  }
}

/** Jobs carry a limit's key only if the limit has a count, a rate or a breaker. Pausing a key of another limit would stop nothing. */
function checkKeyName(limit: JobLimit, name: string): SpecProblem | undefined {
  const example = `${limit.name}=<value>`;
  if (!hasPermits(limit)) {
    const message = `keys of the limit "${limit.name}" can be paused when it has a count, a rate or a breaker`;
    return { field: "name", message };
  }
  if (!isPlain(name) || name.length > NAME_CHARACTERS_MAX + 1 + KEY_CHARACTERS_MAX) {
    const message = `name must be ${example}, with at most ${KEY_CHARACTERS_MAX} characters in the value`;
    return { field: "name", message };
  }
  if (limit.key === undefined || name.includes("=")) return undefined;
  return { field: "name", message: `name must be ${example}, got ${JSON.stringify(name)}` };
}

function notPaused({ kind, name }: Pausable, namespace: string): AppError {
  return new AppError(
    "not_paused",
    `The ${kind} ${JSON.stringify(cutText(name, 200))} is not paused. "${commandText({ name: "pauses" }, namespace)}" lists all pauses.`,
    { kind, name },
  );
}
