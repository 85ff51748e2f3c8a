/** Operations on the subscriptions to app events. */
import assert from "node:assert/strict";

import { JOB_OPTIONS } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { KEY_CHARACTERS_MAX } from "../../base/limits.ts";
import { checkName, checkText, problemAt, show, type SpecProblem } from "../../base/names.ts";
import { DEFINES, IN_NAMESPACE, itself, operation } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import { omitted } from "../../base/payloads.ts";
import { isPermittedForAll, type Permission } from "../../base/scope.ts";
import { withRetry } from "../../db/retry.ts";
import { queueOf } from "../../engine/jobs/domain/new-job.ts";
import type { EngineContext } from "../../engine/context.ts";
import { secretUseRefusal } from "../../engine/jobs/domain/secret-use.ts";
import { systemJobNeeds } from "../../engine/jobs/operations/job-policy.ts";
import { fullLimitWarning } from "../dispatch/full-limit-warning.ts";
import { fillStartOptions, isDebounced } from "../domain/start-options.ts";
import type { SubscriptionSpec, SubscriptionView } from "../domain/app-event.ts";
import {
  applyDeclarations,
  checkSubscription,
  hashOf,
  hasTarget,
  maybeRenamed,
  renamedWarning,
  subscriptionId,
  subscriptionText,
  unsubscribeCommand,
  type Declarations,
  type Subscription,
  hashesBeforeEdit,
} from "../domain/subscription.ts";
import { ruleList, subscriptionList } from "../store/subscription.ts";
import {
  changeSubscriptions,
  deleteSubscription,
  SUBSCRIPTIONS_MAX,
} from "../transactions/change-subscriptions.ts";

/** The options that a subscription is checked by. None can be a template. */
const CHECKED_OPTIONS = {
  queue: JOB_OPTIONS.queue,
  retentionMs: JOB_OPTIONS.retentionMs,
  deadRetentionMs: JOB_OPTIONS.deadRetentionMs,
};

export interface Applied {
  /** For the worker's log. */
  readonly warnings: readonly string[];
  readonly hasWritten: boolean;
}

export const APP_SUBSCRIPTIONS = {
  /** By event, with the rules of each workflow's latest version. */
  appSubscriptionList: operation({
    ...IN_NAMESPACE,
    permission: "app_events:read",
    object: "none",
    payloads: { input: omitted },
    run: listAll,
  }),
  /** Creates or replaces. Its target need not exist yet. @throws AppError invalid_argument, resource_exhausted */
  appSubscriptionPut: operation({
    ...DEFINES,
    permission: "app_events:change",
    alsoNeeds: (_context, definition) => needsOf(definition),
    object: ({ event, task, workflow }) => `${event} ${task ?? workflow}`,
    payloads: { input: omitted },
    run: async (context: EngineContext, definition: SubscriptionSpec) => {
      const { db, namespaceId } = context;
      refuse(await problemOf(context, definition));
      const id = subscriptionId(namespaceId, definition);
      const {
        put: [saved],
      } = await withRetry(db, () =>
        changeSubscriptions(db, namespaceId, (stored) => ({
          put: [
            {
              id,
              version: "",
              ...stored.find((one) => one.id === id),
              hashes: hashesBeforeEdit(stored.find((one) => one.id === id)),
              definition,
              isUndeclared: false,
            },
          ],
        })),
      );
      assert(saved !== undefined);
      const warning = fullLimitWarning(context.lanes, namespaceId, saved);
      if (warning !== undefined) context.warn(warning);
      await context.manifests.noteChange(
        context,
        { kind: "subscription", name: id, fields: saved },
        definition,
      );
      return startView(saved);
    },
  }),
  /**
   * Registers what a worker without a manifest declares. One that declares nothing calls it too, which finds left-over subscriptions. It
   * marks them only if it could also unsubscribe: the mark outranks all lower versions.
   *
   * @throws AppError invalid_argument with `details.index`, resource_exhausted
   */
  appSubscriptionApply: operation({
    namespace: "existing",
    permission: "workers:connect",
    tasks: {
      narrowed: (code, allowed) => ({
        ...code,
        tasks: code.tasks.filter((task) => allowed.has(task)),
        workflows: [],
      }),
    },
    alsoNeeds: (_context, { subscriptions }) => subscriptions.flatMap(needsOf),
    object: ({ source }) => source,
    auditedEach: ({ source, subscriptions }, { hasWritten }) =>
      subscriptions.length === 0 && !hasWritten ? [] : [{ object: source }],
    payloads: "none",
    run: apply,
  }),
  /** Unfinished runs keep theirs. @throws AppError subscription_not_found */
  appSubscriptionDelete: operation({
    ...IN_NAMESPACE,
    permission: "app_events:change",
    object: itself,
    payloads: "none",
    run: async (context: EngineContext, id: string) => {
      const { db, namespaceId, manifests } = context;
      const rule = (await withRetry(db, () => ruleList(db, namespaceId))).find(
        (one) => one.id === id,
      );
      const isDeleted =
        isUuid(id) &&
        (await withRetry(
          db,
          async (isRepeat) => (await deleteSubscription(db, context, id)) || isRepeat,
        ));
      if (!isDeleted)
        throw new AppError("subscription_not_found", `Subscription ${show(id)} not found.`);
      if (rule)
        await manifests.noteChange(
          context,
          { kind: "workflow", name: rule.workflow },
          { without: id },
        );
      else await manifests.noteChange(context, { kind: "subscription", name: id });
    },
  }),
};

export function needsOf({ task }: SubscriptionSpec): readonly Permission[] {
  return ["app_events:change", task === undefined ? "runs:start" : "jobs:submit"];
}

/** @param declaresOrder whether the manifest of its task does: the stored limits of that task are about to be replaced */
export async function problemOf(
  context: EngineContext,
  spec: SubscriptionSpec,
  declaresOrder?: boolean,
): Promise<SpecProblem | undefined> {
  const { lanes, namespaceId } = context;
  const { task, options } = spec;
  const problem = checkSubscription(spec);
  if (problem !== undefined) return problem;
  if (task === undefined) return undefined;
  const { queue } = fillStartOptions(CHECKED_OPTIONS, options, {});
  if ((await systemJobNeeds(context, [{ task, queue }])).length > 0)
    return problemAt("task", `must not be one that servers run, got ${show(task)}`);
  const refusal = secretUseRefusal(context.caller, [{ task, input: spec.input }]);
  if (refusal !== undefined) return { field: "input", message: refusal.message };
  const lane = queueOf({ queue }, lanes.task(namespaceId, task));
  const isOrdered =
    declaresOrder === true ||
    lanes.limits.isOrdered(namespaceId, lane, task, declaresOrder === false);
  return isOrdered && isDebounced(spec)
    ? problemAt(
        "debounce",
        "cannot be used for an ordered task, because a later input would overtake earlier jobs",
      )
    : undefined;
}

async function apply(context: EngineContext, code: Declarations): Promise<Applied> {
  const { db, namespaceId } = context;
  const { source, version, subscriptions } = code;
  if (subscriptions.length > 0) refuse(checkName("source", source));
  refuse(checkText("version", version, KEY_CHARACTERS_MAX));
  if (subscriptions.length > SUBSCRIPTIONS_MAX)
    refuse(
      problemAt(
        "subscriptions",
        `must be at most ${SUBSCRIPTIONS_MAX}, got ${subscriptions.length}`,
      ),
    );
  const hashes = new Map<string, string>();
  for (const [index, spec] of subscriptions.entries()) {
    const id = subscriptionId(namespaceId, spec);
    const problem = hashes.has(id)
      ? problemAt("event", "is repeated: write one entry, and join the filters with ||")
      : await problemOf(context, spec);
    if (problem !== undefined)
      throw new AppError("invalid_argument", problem.message, { field: problem.field, index });
    hashes.set(id, hashOf(spec));
  }
  if (!isPermittedForAll(context.caller, "app_events:change"))
    return { warnings: await leftOverWarnings(context, code), hasWritten: false };
  const { put: written, renamed } = await withRetry(db, () =>
    changeSubscriptions(db, namespaceId, (stored) => ({
      renamed: maybeRenamed(namespaceId, stored, code),
      put: applyDeclarations(namespaceId, stored, code),
    })),
  );
  const warnings = (await listAll(context)).flatMap((one) => {
    if (renamed.some(({ id }) => id === one.id))
      return renamedWarning(one.id, one, context.namespace);
    const differs = hashes.has(one.id)
      ? hashes.get(one.id) !== hashOf(one)
      : one.isUndeclared && hasTarget(code, one);
    return differs
      ? `${subscriptionText(one)} stays as it is, although this code declares it differently or not at all. If this code is current, run \`${unsubscribeCommand(one.id, context.namespace)}\` to remove it, or see docs/deployments.md#removing-and-renaming to replace it.`
      : [];
  });
  return { warnings, hasWritten: written.length > 0 };
}

/** For a worker that may not change subscriptions. It may not read them either, so they name only its own tasks and workflows. */
async function leftOverWarnings(
  { db, namespaceId }: EngineContext,
  code: Declarations,
): Promise<readonly string[]> {
  const stored = await withRetry(db, () => subscriptionList(db, namespaceId));
  const rules = await withRetry(db, () => ruleList(db, namespaceId));
  const targets = [
    ...applyDeclarations(namespaceId, stored, code).map(
      ({ definition }) => definition.task ?? definition.workflow ?? "",
    ),
    ...code.workflows.filter((name) =>
      rules.some((one) => one.isUndeclared && one.workflow === name),
    ),
  ];
  return [...new Set(targets)].map(
    (name) =>
      `A subscription of ${show(name)} stays as it is, although this code does not declare it. If this code is current, remove it with \`baton app-events unsubscribe\`.`,
  );
}

async function listAll({ db, namespaceId }: EngineContext): Promise<readonly SubscriptionView[]> {
  const starts = await withRetry(db, () => subscriptionList(db, namespaceId));
  const rules = (await withRetry(db, () => ruleList(db, namespaceId))).map(
    ({ definition, ...rule }): SubscriptionView => ({
      ...rule,
      ...definition,
      action: definition.signal === undefined ? "cancel" : "signal",
    }),
  );
  return [...starts.map(startView), ...rules].sort((a, b) => a.event.localeCompare(b.event, "en"));
}

function startView({ id, definition, source, isUndeclared }: Subscription): SubscriptionView {
  return { id, ...definition, action: "start", source, isUndeclared };
}
