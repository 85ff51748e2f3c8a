/** The schedules of manifests. */
import { checkName, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import type { Scope } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import {
  mayReplace,
  type Change,
  type ManifestSection,
} from "../../engine/deployments/dispatch/section.ts";
import {
  keyOf,
  targetOf,
  type Manifest,
  type Problem,
} from "../../engine/deployments/domain/manifest.ts";
import type { ScheduleRequest } from "../domain/schedule-spec.ts";
import { scheduleListOwned } from "../store/owned-schedule.ts";
import { scheduleListInactive } from "../store/inactive-schedule.ts";
import { deactivateSchedule, reactivateSchedule } from "../transactions/inactive-schedules.ts";
import { checkAll, type ScheduleScope } from "../transactions/check-requests.ts";
import { needsOf } from "./schedule-changes.ts";
import type { ScheduleContext } from "./schedule-views.ts";
import { scheduleBindVersion } from "../store/declared-input.ts";
import { fillInput } from "../../base/expression/trigger.ts";
import { STRICT } from "../../base/expression/evaluate-expression.ts";
import { readJson } from "../../base/json/exact-json.ts";
import { declareSchedule } from "../transactions/declare-schedules.ts";
import type { Effects } from "../../engine/jobs/transactions/effects.ts";

export function schedulePart(
  parts: Omit<ScheduleContext, keyof Scope>,
): ManifestSection<ScheduleRequest> {
  const { db, schedules, announce } = parts;
  const scopeOf = ({ namespaceId }: Scope): ScheduleScope => ({ ...schedules, db, namespaceId });
  const write = async (change: () => Promise<Effects>): Promise<void> =>
    announce(await withRetry(db, change));
  /** An election does not write a schedule that an operator has edited. When the code of such a schedule returns, this activates the schedule with the edit. */
  const reactivateEdited = async (
    scope: Scope,
    manifest: Manifest,
    changes: readonly Change<ScheduleRequest>[],
  ): Promise<void> => {
    for (const { lasting, hashes } of changes)
      for (const { name } of lasting.filter((one) => keyOf(one) in hashes))
        await write(() => reactivateSchedule(scopeOf(scope), name, manifest.version));
  };
  const deactivateOmitted = async (
    scope: Scope,
    manifest: Manifest,
    changes: readonly Change<ScheduleRequest>[],
  ): Promise<void> => {
    const staying = new Set(
      [...manifest.declarations, ...changes.flatMap(({ wanted, kept }) => [...wanted, ...kept])]
        .filter(({ kind }) => kind === "schedule")
        .map(({ name }) => name),
    );
    const [replacement] = changes.flatMap(({ wanted, before }) =>
      wanted.filter((one) => before?.hashes[keyOf(one)] === undefined).map(({ name }) => name),
    );
    const byTarget = new Map(changes.map((one) => [one.target, one]));
    for (const { name, task, source } of await scheduleListOwned(db, scope.namespaceId)) {
      const change = byTarget.get(targetOf({ task }));
      if (change === undefined || staying.has(name) || !mayReplace(manifest, source)) continue;
      const mayBeRestart = change.isRollback && replacement === undefined;
      await write(() => deactivateSchedule(scopeOf(scope), name, { mayBeRestart, replacement }));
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
    owned: async (namespaceId) => (await scheduleListOwned(db, namespaceId)).map(asDeclaration),
    inactive: async (namespaceId) =>
      (await scheduleListInactive(db, namespaceId)).map(asDeclaration),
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
      await reactivateEdited(scope, manifest, changes);
      if (manifest.prunes.includes("schedule")) await deactivateOmitted(scope, manifest, changes);
      return { problems };
    },
  };
}

function asDeclaration<Row extends { readonly task: string }>({
  task,
  ...row
}: Row): Omit<Row, "task"> & { readonly kind: "schedule"; readonly target: string } {
  return { ...row, kind: "schedule", target: targetOf({ task }) };
}
