/** What doors may do about holds: pause and resume anything, and list what is paused. */
import type { Lanes } from "../dispatch/lanes.ts";
import { checkReason, isPlain, type SpecProblem } from "../domain/check-spec.ts";
import { cutText } from "../domain/cut-text.ts";
import { KEY_CHARACTERS_MAX, NAME_CHARACTERS_MAX, PAUSES_MAX } from "../domain/limits.ts";
import { splitKeyName, type Pausable, type Pause, type PauseRequest } from "../domain/pause.ts";
import type { Scope } from "../domain/scope.ts";
import type { JobLimit } from "../domain/views.ts";
import { AppError } from "../errors.ts";
import { beginPause, endPause } from "../operations/change-pauses.ts";
import type { Effects } from "../operations/effects.ts";
import type { Database } from "../store/db.ts";
import { limitList } from "../store/job-limit.ts";
import { pauseList } from "../store/pause.ts";
import { withRetry } from "../store/retry.ts";
import { workerIsKnown } from "../store/worker.ts";
import { limitNotFound } from "./limit-operations.ts";
import { refuse } from "./pages.ts";
import type { ScheduleOperations } from "./schedule-operations.ts";
import type { WorkflowOperations } from "./workflow-operations.ts";

export interface HoldOperations {
  /** Everything that is paused, the latest first; at most 10,000. */
  holdList(): Promise<readonly Pause[]>;
  /**
   * Pauses something: it starts nothing new, and what runs goes on. What is paused gets the new reason and end.
   *
   * @throws AppError invalid_argument, resource_exhausted, and the error of what does not exist. A queue is created
   */
  holdSet(target: Pausable, request: PauseRequest): Promise<Pause>;
  /** @throws AppError not_paused, schedule_not_found, run_not_found, run_finished */
  holdLift(target: Pausable): Promise<void>;
}

export interface HoldParts {
  readonly db: Database;
  readonly reads: Database;
  readonly lanes: Lanes;
  readonly announce: (effects: Effects) => void;
  readonly taskGet: (name: string) => Promise<unknown>;
  readonly schedules: Pick<ScheduleOperations, "schedulePause" | "scheduleResume">;
  readonly workflows: Pick<WorkflowOperations, "workflowGet" | "runPause" | "runGet" | "runResume">;
}

export function holdOperations(scope: Scope, parts: HoldParts): HoldOperations {
  const { namespaceId, caller } = scope;
  const { db, reads, lanes, announce, schedules, workflows } = parts;

  const requireThere = async ({ kind, name }: Pausable): Promise<void> => {
    switch (kind) {
      case "queue":
        return lanes.ensureQueue(namespaceId, name);
      case "task":
        return void (await parts.taskGet(name));
      case "workflow":
        return void (await workflows.workflowGet(name));
      case "worker":
        if (isPlain(name) && (await withRetry(db, () => workerIsKnown(db, namespaceId, name)))) {
          return;
        }
        throw new AppError(
          "worker_not_found",
          `Worker ${JSON.stringify(name)} not found. "baton workers" lists names and ids.`,
        );
      case "namespace":
        if (name === scope.namespace) return;
        throw new AppError(
          "invalid_argument",
          `name must be ${JSON.stringify(scope.namespace)}, the namespace of the call, got ${JSON.stringify(cutText(name, 200))}.`,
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
  };
  const begin = async (target: Pausable, request: PauseRequest): Promise<Pause> => {
    await requireThere(target);
    const { pause, effects } = await withRetry(db, () =>
      beginPause(db, namespaceId, { ...target, ...request, by: caller.name }),
    );
    announce(effects);
    return pause;
  };
  const named = ({ kind, name }: Pausable): Pausable =>
    kind === "namespace" && name === "" ? { kind, name: scope.namespace } : { kind, name };

  return {
    holdList: () => withRetry(reads, () => pauseList(reads, namespaceId, PAUSES_MAX)),
    holdSet: async (given, request) => {
      const target = named(given);
      const { kind, name } = target;
      const { reason, until, thenStops } = request;
      refuse(checkReason(reason));
      if (thenStops === true && kind !== "worker") {
        refuse({ field: "thenStops", message: "thenStops can only be given for a worker" });
      }
      if (kind === "schedule") {
        const { pause } = await schedules.schedulePause(name, { reason, until });
        return { at: new Date(), by: caller.name, ...pause, kind, name };
      }
      if (kind === "run") {
        refuse(until && { field: "until", message: "until cannot be given for a run." });
        await workflows.runPause(name, reason);
        const { pause } = await workflows.runGet(name);
        return { at: new Date(), by: caller.name, ...pause, kind, name };
      }
      return begin(target, { reason, until, thenStops });
    },
    holdLift: async (given) => {
      const target = named(given);
      if (target.kind === "schedule") return void (await schedules.scheduleResume(target.name));
      if (target.kind === "run") return workflows.runResume(target.name);
      // PostgreSQL takes no NUL in a text, not even to find nothing.
      if (!isPlain(target.name)) throw notPaused(target);
      // A repeat whose first answer was lost finds nothing, and that is what was wanted.
      const { wasPaused, effects } = await withRetry(db, async (isRepeat) => {
        const ended = await endPause(db, namespaceId, target);
        return { ...ended, wasPaused: ended.wasPaused || isRepeat };
      });
      if (!wasPaused) throw notPaused(target);
      announce(effects);
    },
  };
}

/** Jobs carry the keys of limits that count something. */
function checkKeyName(limit: JobLimit, name: string): SpecProblem | undefined {
  const example = `${limit.name}=<value>`;
  if (limit.count === undefined && limit.rate === undefined) {
    const message = `keys of the limit "${limit.name}" can be paused when it has a count or a rate`;
    return { field: "name", message };
  }
  if (!isPlain(name) || name.length > NAME_CHARACTERS_MAX + 1 + KEY_CHARACTERS_MAX) {
    const message = `name must be ${example}, with at most ${KEY_CHARACTERS_MAX} characters in the value`;
    return { field: "name", message };
  }
  if (limit.key === undefined || name.includes("=")) return undefined;
  return { field: "name", message: `name must be ${example}, got ${JSON.stringify(name)}` };
}

function notPaused({ kind, name }: Pausable): AppError {
  return new AppError(
    "not_paused",
    `The ${kind} ${JSON.stringify(cutText(name, 200))} is not paused. "baton holds" lists all pauses.`,
    { kind, name },
  );
}
