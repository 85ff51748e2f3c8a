/** The schedules of manifests. */
import { ignoring } from "../../base/errors.ts";
import { checkName, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import type { Scope } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import { mayReplace, type ManifestPart } from "../../engine/dispatch/manifests/part.ts";
import { targetOf, type Owned, type Problem } from "../../engine/domain/manifests/manifest.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import { scheduleListOwned } from "../store/schedule.ts";
import { declareSchedule, deleteSchedule } from "../transactions/change-schedules.ts";
import { checkAll, type ScheduleScope } from "../transactions/check-requests.ts";
import { needsOf } from "./schedule-changes.ts";
import type { ScheduleContext } from "./schedule-views.ts";
import { scheduleBindVersion } from "../store/declared-input.ts";
import { fillInput } from "../../base/expression/trigger.ts";
import { STRICT } from "../../base/expression/evaluate-expression.ts";
import { readJson } from "../../base/json/exact-json.ts";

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
      if (!manifest.prunes.includes("schedule")) return { problems };
      const staying = new Set(
        [...manifest.declarations, ...changes.flatMap(({ kept }) => kept)]
          .filter(({ kind }) => kind === "schedule")
          .map(({ name }) => name),
      );
      const targets = new Set(changes.map(({ target }) => target));
      for (const { name, target, source } of await owned(scope.namespaceId))
        if (mayReplace(manifest, source) && targets.has(target) && !staying.has(name))
          await withRetry(db, () => deleteSchedule(scopeOf(scope), name)).catch(
            ignoring("schedule_not_found"),
          );
      return { problems };
    },
  };
}
