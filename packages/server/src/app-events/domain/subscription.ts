/** The subscriptions that start jobs and runs: their checks, and who may change them. */
import { commandText } from "../../base/shell/command-line.ts";
import { compareVersions } from "../../base/compare-versions.ts";
import { checkFilter, checkInput } from "../../base/expression/trigger.ts";
import { hashedId, hashText } from "../../base/hash-text.ts";
import { contentOf } from "../../base/json/fingerprints.ts";
import { checkName, checkWorkName, problemAt, show, type SpecProblem } from "../../base/names.ts";
import { workflowOf } from "../../engine/jobs/domain/job-target.ts";
import { FUNCTION_TASK_PREFIX } from "../../engine/jobs/domain/job.ts";
import { EVENT_NAMES } from "../../workflows/definitions/domain/event-rules.ts";
import type { SubscriptionSpec } from "./app-event.ts";
import { checkStartOptions } from "./start-options.ts";
import { UNNAMED } from "../../engine/deployments/domain/manifest.ts";
import { templateHash } from "../../engine/deployments/domain/templates.ts";

export interface Subscription {
  readonly id: string;
  readonly definition: SubscriptionSpec;
  /** Absent: it was made by hand. */
  readonly source?: string | undefined;
  readonly version: string;
  /** Of what its source has declared, the latest last. */
  readonly hashes: readonly string[];
  readonly isUndeclared: boolean;
  /** The default of its option `applyWhenFull`: true if release 0.4 has created it. Later changes of the subscription leave it as it is. */
  readonly appliesWhenFull?: boolean | undefined;
}

/** What a worker's code says. */
export interface Declarations {
  readonly source: string;
  readonly version: string;
  readonly subscriptions: readonly SubscriptionSpec[];
  /** All that it has, with or without subscriptions. */
  readonly tasks: readonly string[];
  readonly workflows: readonly string[];
}

const HASHES_MAX = 50;

export function subscriptionId(
  namespaceId: number,
  { event, task, workflow }: SubscriptionSpec,
): string {
  return hashedId(namespaceId, event, task, workflow);
}

export function subscriptionText({ event, task, workflow }: SubscriptionSpec): string {
  return `The subscription of ${show(task ?? workflow ?? "")} to ${show(event)}`;
}

export function checkSubscription(spec: SubscriptionSpec): SpecProblem | undefined {
  const { event, task, workflow, filter, input } = spec;
  const isForJob = task !== undefined;
  if (isForJob === (workflow !== undefined))
    return problemAt("task", "or workflow is required, but not both");
  if (isForJob && (workflowOf({ task }) !== undefined || task.startsWith(FUNCTION_TASK_PREFIX)))
    return problemAt("task", `must not name a workflow, got ${show(task)}. Use workflow.`);
  return (
    checkName("event", event) ??
    checkWorkName(isForJob ? "task" : "workflow", task ?? workflow ?? "") ??
    checkFilter("filter", filter, EVENT_NAMES) ??
    checkInput("input", input, { ...EVENT_NAMES, isForJob }) ??
    checkStartOptions(spec)
  );
}

export function hashOf({ filter, input, options }: SubscriptionSpec): string {
  return hashText(
    JSON.stringify([filter, input && contentOf(input), ...(options ? [contentOf(options)] : [])]),
  );
}

/** The hash of its template, unless that is an operator's. */
export function declaredTemplate({
  definition,
  hashes,
}: Pick<Subscription, "definition" | "hashes">): string | undefined {
  const declared = hashes.at(-1);
  if (declared === undefined) return undefined;
  const hash = templateHash(definition.input);
  return declared === hashOf(definition) || hashes[0] === `${declared} ${hash}` ? hash : undefined;
}

/**
 * The `hashes` to store with an operator's edit. The first one records the code's template, so `declaredTemplate` still recognises it if
 * only the filter changes.
 */
export function hashesBeforeEdit(old: Subscription | undefined): readonly string[] {
  const { hashes = [] } = old ?? {};
  const template = old && declaredTemplate(old);
  return template === undefined
    ? hashes
    : [...new Set([`${hashes.at(-1)} ${template}`, ...hashes])];
}

export function hasTarget(
  { tasks, workflows }: Declarations,
  { task, workflow = "" }: SubscriptionSpec,
): boolean {
  return task === undefined ? workflows.includes(workflow) : tasks.includes(task);
}

/** Those that a new declaration may be meant to replace. They may as well belong to another worker of the same source. */
export function maybeRenamed(
  namespaceId: number,
  stored: readonly Subscription[],
  code: Declarations,
): readonly Subscription[] {
  const ids = new Set(stored.map(({ id }) => id));
  const added = code.subscriptions.filter((one) => !ids.has(subscriptionId(namespaceId, one)));
  const events = new Set(added.map(({ event }) => event));
  return stored.filter(
    ({ source, definition }) =>
      source === code.source && events.has(definition.event) && !hasTarget(code, definition),
  );
}

export function unsubscribeCommand(id: string, namespace: string): string {
  return commandText({ name: "app-events unsubscribe", operands: [id] }, namespace);
}

export function renamedWarning(id: string, spec: SubscriptionSpec, namespace: string): string {
  return `${subscriptionText(spec)} stays in force beside the new one of this worker. If its target was renamed, each event starts both: run \`${unsubscribeCommand(id, namespace)}\`.`;
}

export function withDeclared(
  old: Subscription | undefined,
  id: string,
  definition: SubscriptionSpec,
  { source, version }: Pick<Declarations, "source" | "version">,
): Subscription {
  const hash = hashOf(definition);
  const hashes = [...(old?.hashes ?? []).filter((one) => one !== hash), hash].slice(-HASHES_MAX);
  // A subscription of code without a source keeps that owner, so that such code still owns it after a rollback.
  return {
    id,
    definition,
    source: old?.source === UNNAMED ? UNNAMED : source,
    version,
    hashes,
    isUndeclared: false,
  };
}

/** What the call of a worker without a manifest writes. It deletes none. */
export function applyDeclarations(
  namespaceId: number,
  stored: readonly Subscription[],
  code: Declarations,
): readonly Subscription[] {
  const { source, version } = code;
  const declared = new Map(
    code.subscriptions.map((one) => [subscriptionId(namespaceId, one), one]),
  );
  const changed = stored.flatMap((old) => {
    const definition = declared.get(old.id);
    declared.delete(old.id);
    const order = compareVersions(version, old.version);
    if (old.source !== source || order < 0) return [];
    if (definition === undefined)
      return hasTarget(code, old.definition) ? { ...old, version, isUndeclared: true } : [];
    const hash = hashOf(definition);
    // A manual edit stays until the code changes.
    if (hash === old.hashes.at(-1)) return { ...old, version, isUndeclared: false };
    // The same version declares what it had declared earlier. That may be a rollback, or only an old worker that restarts, so the
    // subscription is marked and not changed.
    if (order === 0 && old.hashes.includes(hash) && hash !== hashOf(old.definition))
      return { ...old, isUndeclared: true };
    return withDeclared(old, old.id, definition, code);
  });
  const added = [...declared].map(([id, definition]) =>
    withDeclared(undefined, id, definition, code),
  );
  return [...changed, ...added];
}
