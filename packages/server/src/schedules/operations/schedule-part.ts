/** The schedules of manifests. */
import { ignoring } from "../../base/errors.ts";
import { checkName, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import type { Scope } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import {
  mayReplace,
  type Change,
  type ManifestPart,
} from "../../engine/dispatch/manifests/part.ts";
import {
  targetOf,
  type Manifest,
  type Owned,
  type Problem,
} from "../../engine/domain/manifests/manifest.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import { scheduleListOwned } from "../store/owned-schedule.ts";
import { deleteSchedule, pauseSchedule, resumeSchedule } from "../transactions/change-schedules.ts";
import { checkAll, type ScheduleScope } from "../transactions/check-requests.ts";
import { needsOf } from "./schedule-changes.ts";
import type { ScheduleContext } from "./schedule-views.ts";
import { scheduleBindVersion } from "../store/declared-input.ts";
import { fillInput } from "../../base/expression/trigger.ts";
import { STRICT } from "../../base/expression/evaluate-expression.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { declareSchedule } from "../transactions/declare-schedules.ts";
import type { ChangedSchedule } from "../transactions/write-schedule.ts";

/** The reason also tells this pause from an operator's. */
const ROLLED_BACK = {
  by: "baton",
  reason: "The running code does not declare it.",
  until: undefined,
};

export function schedulePart(
  parts: Omit<ScheduleContext, keyof Scope>,
): ManifestPart<ScheduleRequest> {
  const { db, schedules, announce } = parts;
  const scopeOf = ({ namespaceId }: Scope): ScheduleScope => ({ ...schedules, db, namespaceId });
  const owned = async (namespaceId: number): Promise<readonly Owned[]> =>
    (await scheduleListOwned(db, namespaceId)).map(({ task, ...one }) => ({
      ...one,
      kind: "schedule",
      target: targetOf({ task }),
    }));
  /**
   * Older code comes into force whenever the only new worker restarts. Deleting would then lose an operator's edit or pause, so such a
   * schedule is paused until its code returns.
   */
  const prune = async (
    scope: Scope,
    manifest: Manifest,
    changes: readonly Change<ScheduleRequest>[],
  ): Promise<void> => {
    const own = scopeOf(scope);
    const declared = new Set(
      manifest.declarations.filter(({ kind }) => kind === "schedule").map(({ name }) => name),
    );
    const kept = new Set(changes.flatMap((one) => one.kept).map(({ name }) => name));
    const edited = new Set(changes.flatMap((one) => one.lasting).map(({ name }) => name));
    const targets = new Set(changes.map(({ target }) => target));
    const write = (change: () => Promise<ChangedSchedule | void>): Promise<void> =>
      withRetry(db, change).then(
        (changed) => announce(changed?.effects ?? {}),
        ignoring("schedule_not_found"),
      );
    for (const { name, task, source, pauseReason, stoppedAt } of await scheduleListOwned(
      db,
      scope.namespaceId,
    )) {
      const target = targetOf({ task });
      if (!mayReplace(manifest, source)) continue;
      const isRolledBack = pauseReason === ROLLED_BACK.reason;
      if (isRolledBack && declared.has(name) && (kept.has(name) || targets.has(target)))
        await write(() => resumeSchedule(own, name));
      if (
        !manifest.prunes.includes("schedule") ||
        !targets.has(target) ||
        declared.has(name) ||
        kept.has(name)
      )
        continue;
      if (
        edited.has(name) ||
        (!isRolledBack && stoppedAt !== null && stoppedAt > manifest.createdAt)
      ) {
        if (stoppedAt === null) await write(() => pauseSchedule(own, name, ROLLED_BACK));
      } else await write(() => deleteSchedule(own, name));
    }
  };
  return {
    operation: "scheduleApply",
    permission: "schedules:change",
    alsoNeeds: (scope, { job }) => needsOf({ ...parts, ...scope }, [job]),
    check: async (scope, request, { source }) => {
      refuse(checkName("source", source));
      await withRetry(db, () => checkAll(db, scopeOf(scope), [request]));
    },
    owned,
    fill: async (_db, template, from, isForJob) =>
      fillInput(
        template,
        { tick: readJson(from), [STRICT]: true },
        { bytesMax: schedules.payloadBytesMax, isForJob },
      ),
    bindVersion: async ({ namespaceId }, _manifest, templates, bound) => {
      for (const template of templates) await scheduleBindVersion(db, namespaceId, template, bound);
    },
    write: async (scope, manifest, changes) => {
      const problems: (Problem & { readonly target: string })[] = [];
      for (const { kind, name, target, definition, isForced } of changes.flatMap(
        ({ wanted }) => wanted,
      )) {
        const isOwn = (source: string | undefined, task: string): boolean =>
          source === manifest.source ||
          (mayReplace(manifest, source) && task === definition.job.task);
        const program = { name: manifest.source, version: manifest.version };
        const { result, effects } = await withRetry(db, () =>
          declareSchedule(scopeOf(scope), program, definition, { isOwn, isForced }),
        );
        announce(effects);
        const message = `The schedule ${show(name)} belongs to another source, and stays as it is.`;
        if (result === "foreign") problems.push({ kind, name, target, message });
      }
      await prune(scope, manifest, changes);
      return { problems };
    },
  };
}
