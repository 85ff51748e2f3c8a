/** The subscriptions of manifests. */
import { KEY_CHARACTERS_MAX } from "../../base/limits.ts";
import { checkName, checkText, show } from "../../base/names.ts";
import { refuse } from "../../base/pages.ts";
import type { Scope } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import {
  mayReplace,
  type Change,
  type ManifestSection,
  type Written,
} from "../../engine/deployments/dispatch/section.ts";
import {
  keyOf,
  targetOf,
  workflowOfTarget,
  type Manifest,
} from "../../engine/deployments/domain/manifest.ts";
import type { EngineDependencies } from "../../engine/context.ts";
import { fullLimitWarning } from "../dispatch/full-limit-warning.ts";
import type { SubscriptionSpec } from "../domain/app-event.ts";
import { deactivationOf, heldGapOf } from "../domain/gap.ts";
import { gapListInactive } from "../store/gap.ts";
import {
  hashOf,
  maybeRenamed,
  renamedWarning,
  subscriptionId,
  subscriptionText,
  withDeclared,
  type Subscription,
  declaredTemplate,
} from "../domain/subscription.ts";
import { subscriptionList, subscriptionBindVersion } from "../store/subscription.ts";
import {
  changeSubscriptions,
  type SubscriptionChanges,
} from "../transactions/change-subscriptions.ts";
import { needsOf, problemOf } from "./subscriptions.ts";
import { eventByUuid } from "../store/app-event.ts";
import { fillInput } from "../../base/expression/trigger.ts";
import { valuesOf } from "../domain/delivery.ts";
import { fitOf } from "../../engine/deployments/domain/templates.ts";

export function subscriptionPart(
  parts: EngineDependencies,
  bytesMax: number,
  wakeDeliveries: () => void,
): ManifestSection<SubscriptionSpec, Subscription> {
  const { db, lanes } = parts;
  return {
    operation: "appSubscriptionApply",
    permission: "app_events:change",
    alsoNeeds: (_scope, spec) => Promise.resolve(needsOf(spec)),
    identify: ({ namespaceId }, { name: event, target }) => {
      const workflow = workflowOfTarget(target);
      return {
        event,
        name: subscriptionId(
          namespaceId,
          workflow === undefined ? { event, task: target } : { event, workflow },
        ),
      };
    },
    check: async (scope, spec, { source, version }, declared) => {
      refuse(checkName("source", source) ?? checkText("version", version, KEY_CHARACTERS_MAX));
      const limits = declared.filter(
        ({ kind, target }) => kind === "limit" && target === spec.task,
      );
      refuse(
        await problemOf(
          { ...parts, ...scope },
          spec,
          limits.some(({ ordered }) => ordered),
        ),
      );
    },
    owned: async (namespaceId) =>
      (await subscriptionList(db, namespaceId)).flatMap(({ id, source, definition }) =>
        source === undefined
          ? []
          : {
              kind: "subscription",
              name: id,
              target: targetOf(definition),
              source,
              event: definition.event,
            },
      ),
    warnings: async (namespaceId, targets) => {
      // Every connection of a worker asks, and most namespaces have no such limit.
      if (!lanes.limits.all(namespaceId).some(({ whenFull }) => whenFull)) return [];
      const warnings = (await withRetry(db, () => subscriptionList(db, namespaceId)))
        .filter(({ definition }) => targets.includes(targetOf(definition)))
        .flatMap((one) => fullLimitWarning(lanes, namespaceId, one) ?? []);
      return [...new Set(warnings)];
    },
    fill: async (on, template, uuid, isForJob) => {
      const event = await eventByUuid(on, uuid);
      return event && fillInput(template, valuesOf(event), { bytesMax, isForJob });
    },
    bindVersion: async ({ namespaceId }, manifest, templates, { workflow, version }) => {
      for (const one of await subscriptionList(db, namespaceId)) {
        const isOwn = one.definition.workflow === workflow && mayReplace(manifest, one.source);
        const hash = isOwn ? declaredTemplate(one) : undefined;
        if (hash === undefined) continue;
        const fits =
          fitOf({ kind: "subscription", name: one.definition.event, hash }, templates) === "fits";
        if (fits === (version === undefined)) await subscriptionBindVersion(db, one.id, version);
      }
    },
    inactive: (namespaceId) => gapListInactive(db, namespaceId),
    write: async (scope, manifest, changes) => {
      const written = await withRetry(db, () =>
        changeSubscriptions(db, scope.namespaceId, (stored) =>
          decide(scope, stored, manifest, changes),
        ),
      );
      // A subscription that has returned may have missed events.
      if (written.put.length > 0) wakeDeliveries();
      return written;
    },
  };
}

function decide(
  { namespaceId, namespace }: Scope,
  stored: readonly Subscription[],
  manifest: Manifest,
  changes: readonly Change<SubscriptionSpec, Subscription>[],
): SubscriptionChanges & Written {
  const byTarget = Map.groupBy(stored, ({ definition }) => targetOf(definition));
  const each = changes.flatMap(({ wanted, target }) =>
    wanted.map((one) => ({ ...one, old: byTarget.get(target)?.find(({ id }) => id === one.name) })),
  );
  const {
    put = [],
    edited = [],
    foreign = [],
  } = Object.groupBy(each, ({ old, definition, isForced }) => {
    if (old === undefined || isForced) return "put";
    const hash = hashOf(definition);
    const isSame = hash === hashOf(old.definition);
    if (!mayReplace(manifest, old.source)) return isSame ? "same" : "foreign";
    return !isSame && hash === old.hashes.at(-1) ? "edited" : "put";
  });
  const left = changes.flatMap(({ target, wanted, kept, isRollback }) =>
    (byTarget.get(target) ?? [])
      .filter(
        ({ id, source }) =>
          mayReplace(manifest, source) && ![...wanted, ...kept].some(({ name }) => name === id),
      )
      .map((subscription) => ({ subscription, isRollback })),
  );
  const returning = changes
    .flatMap(({ lasting, hashes }) => lasting.filter((one) => keyOf(one) in hashes))
    .flatMap(({ fields }) => fields ?? [])
    .filter((one) => !stored.some(({ id }) => id === one.id));
  const code = {
    ...manifest,
    subscriptions: put.map(({ definition }) => definition),
    tasks: manifest.targets,
    workflows: manifest.targets.flatMap((target) => workflowOfTarget(target) ?? []),
  };
  const written = put
    .map(({ name, old, definition }): Subscription => withDeclared(old, name, definition, manifest))
    .concat(returning);
  const activated = written.filter((one) => !stored.some(({ id }) => id === one.id));
  return {
    put: written,
    deactivated: left.map((one) => deactivationOf(one.subscription, activated, one.isRollback)),
    held: changes.flatMap(({ held }) => held).map(heldGapOf),
    edited,
    problems: foreign.map(({ kind, name, target, definition, old }) => ({
      ...{ kind, name, target },
      message: `${subscriptionText(definition)} differs from this code, and stays as it is: it ${old?.source === undefined ? "was made by hand" : `belongs to ${show(old.source)}`}.`,
    })),
    warnings: maybeRenamed(namespaceId, stored, code)
      .filter((one) => !left.some(({ subscription }) => subscription === one))
      .map((one) => renamedWarning(one.id, one.definition, namespace)),
  };
}
