/** Makes API calls wait for the outbox entries that were committed before them, where overtaking those would change the result. */
import { mayBeOrdered, permitsOf } from "../../app/dispatch/read-order.ts";
import { debounceIdOf, messageTo, type Intent } from "../../app/domain/order-intent.ts";
import { picksByArrival, type OrderFacts } from "../../app/domain/order-keys.ts";
import type { OperationName, Operations } from "../../app/operations.ts";
import { AppError } from "../../base/errors.ts";
import type { RequestId } from "../../base/job-id.ts";
import type { Scope } from "../../base/scope.ts";
import type { Lanes } from "../../engine/queues/dispatch/lanes.ts";
import type { JobSpec } from "../../engine/jobs/domain/job-spec.ts";
import { queueOf } from "../../engine/jobs/domain/new-job.ts";
import type { Call, Wrapped } from "../../engine/server-module.ts";
import { isDeferred } from "../../engine/jobs/store/receipt.ts";
import type { OutboxHooks } from "../../engine/submit/domain/outbox-hooks.ts";
import type { Barrier } from "./barrier.ts";
import { holdCall } from "./hold-call.ts";

export interface Place {
  readonly lanes: Lanes;
  readonly scope: Scope;
  /** Of the latest version, if this server has it in memory. */
  readonly recallProgram: (
    namespaceId: number,
    workflow: string,
  ) => Pick<OrderFacts["runLimits"][number], "limit"> | undefined;
}

type Reader<Given extends readonly unknown[]> = (given: Given, place: Place) => readonly Intent[];
type First<Name extends OperationName> = Parameters<Operations[Name]>[0];

const INTENTS: { readonly [Name in OperationName]?: Reader<Parameters<Operations[Name]>> } = {
  submitGroup: ([specs], place) =>
    orderedJobs(
      specs.filter(({ task }) => place.scope.caller.tasks?.has(task) !== false),
      place,
    ),
  cancelMany: ([{ task }], { scope }) =>
    [...(scope.caller.tasks ?? [task])]
      .filter((name) => name === (task ?? name))
      .map((name) => ({ kind: "jobs", name })),
  // Otherwise a cancel by key would miss a job that its caller has just committed.
  jobFind: ([{ task }], { scope }) =>
    scope.caller.tasks?.has(task) === false ? [] : [{ kind: "jobs", name: task }],
  appEventEmit: ([event, requestId]) => (isRelayed(requestId) ? [] : [eventOf(event)]),
  appEventEmitGroup: ([events, requestIds]) => (requestIds ? [] : events.map(eventOf)),
  runStart: ([request, requestId], place) =>
    isRelayed(requestId) ? [] : competingStarts([request], place),
  runStartMany: ([requests, , requestId], place) =>
    isRelayed(requestId) ? [] : competingStarts(requests, place),
  runStartGroup: ([requests], place) => competingStarts(requests, place),
  runSignal: ([runId, , requestId]) => (isRelayed(requestId) ? [] : [messageTo(runId)]),
  messageSend: ([message, requestId]) => (isRelayed(requestId) ? [] : [messageOf(message)]),
  messageAsk: ([message]) => [messageOf(message)],
  // A forced cancel is the way out when entries are not being taken.
  runCancel: ([runId, , isForced]) =>
    isForced === true ? [] : [{ ...messageTo(runId), isCancel: true }],
  runChangeMany: ([{ kind, filter }]) =>
    kind === "cancel" ? [{ kind: "runs", name: filter.workflow }] : [],
};

/** @returns `call` itself for other operations */
export function behindEntries(
  { barrier, ...parts }: Omit<Place, "scope"> & { readonly barrier: Barrier },
  { name, scope: scopeOf, isPermitted }: Wrapped,
  call: Call,
): Call {
  // oxlint-disable-next-line typescript/no-unsafe-assignment -- each reader gets the arguments of the operation that names it
  const read: Reader<readonly unknown[]> | undefined = Reflect.get(INTENTS, name);
  if (read === undefined) return call;
  // A blocked group of calls answers with an empty list, and the client resends its calls one by one. If the group waited, one blocked key
  // would delay all its calls.
  const isGroup = name.endsWith("Group");
  return (given) => {
    if (!barrier.isNeeded) return call(given);
    const scope = scopeOf();
    const intents = read(given, { ...parts, scope });
    // A caller that is going to be refused must learn nothing about entries.
    if (intents.length === 0 || !isPermitted()) return call(given);
    return isGroup
      ? barrier.pass(scope, intents, () => false).then((blocker) => (blocker ? [] : call(given)))
      : holdCall(barrier, scope, intents, given).then(() => call(given));
  };
}

/** A submit waits inside its operation, because only there are its jobs known as the plugins' middleware has left them. */
export function submitHolder(
  barrier: Barrier,
  lanes: Lanes,
): NonNullable<OutboxHooks["holdSubmit"]> {
  return (scope, specs, written, requestId) => {
    if (isRelayed(requestId)) {
      const [job, entry] = [specs[0], written[0]];
      if (!job || !entry || job === entry || entry.followsAllJobs) return undefined;
      return requireWrittenOrder(lanes, scope, job, entry);
    }
    if (!barrier.isNeeded) return undefined;
    const intents = orderedJobs(specs, { lanes, scope });
    return intents.length === 0 ? undefined : holdCall(barrier, scope, intents, [specs]);
  };
}

/**
 * An entry has waited for the keys that it was written with. If middleware has given its job others, the relay must learn that before any
 * other refusal, or it would quarantine the entry under the wrong keys.
 *
 * @throws AppError order_required
 */
async function requireWrittenOrder(
  lanes: Lanes,
  { namespaceId }: Scope,
  job: JobSpec,
  entry: JobSpec,
): Promise<void> {
  if (!lanes.limits.has(namespaceId)) return;
  await lanes.requireTasks(namespaceId, new Set([job.task, entry.task]));
  const keysOf = (spec: JobSpec): readonly string[] =>
    permitsOf(lanes, namespaceId, { ...spec, kind: "job" })?.orderedKeys ?? [];
  const awaited = keysOf(entry);
  if (keysOf(job).every((key) => awaited.includes(key))) return;
  const message =
    "A plugin changes the order of the job, so it waits for all earlier jobs. If there are none, upgrade the relay.";
  throw new AppError("order_required", message);
}

/** Whether a call delivers an outbox entry. Such a call is not held back, because it would wait for its own entry. */
function isRelayed(requestId: RequestId | undefined): boolean {
  return typeof requestId === "string" && isDeferred(requestId);
}

/** The jobs that must wait for earlier entries: ordered and debounced ones, and those of a limit that drops or replaces by arrival. */
function orderedJobs(
  specs: readonly JobSpec[],
  { lanes, scope }: Pick<Place, "lanes" | "scope">,
): readonly Intent[] {
  const { namespaceId } = scope;
  // A batch that its stream sends ahead is refused if it has ordered jobs, and comes again.
  if (specs[0]?.isInOrder === false) return [];
  const hasLimits = lanes.limits.has(namespaceId);
  const picking = lanes.limits.all(namespaceId).filter(({ whenFull }) => picksByArrival(whenFull));
  const dependsOnOrder = (spec: JobSpec): boolean =>
    spec.debounce !== undefined ||
    picking.some(
      ({ task = spec.task, queue }) =>
        task === spec.task &&
        (queue === undefined || queue === queueOf(spec, lanes.task(namespaceId, task))),
    ) ||
    (hasLimits && mayBeOrdered(lanes, namespaceId, spec));
  return specs.filter(dependsOnOrder).map((spec) => ({
    ...spec,
    kind: "job",
    debounceId: spec.debounce && debounceIdOf("job", spec.task, spec.debounce.key),
  }));
}

/** The starts that must wait for earlier entries: debounced ones, and those whose limit may drop or replace by arrival. */
function competingStarts(
  requests: readonly First<"runStart">[],
  { recallProgram, scope }: Place,
): readonly Intent[] {
  return requests.flatMap((request): Intent[] => {
    if (!("workflow" in request)) return [];
    const { workflow, debounce, whenFull } = request;
    const program = recallProgram(scope.namespaceId, workflow);
    if (
      debounce === undefined &&
      program !== undefined &&
      !picksByArrival(whenFull ?? program.limit?.whenFull)
    )
      return [];
    const { input, limit } = request;
    return [
      {
        kind: "run",
        workflow,
        input,
        limit,
        whenFull,
        debounceId: debounce && debounceIdOf("run", workflow, debounce.key),
      },
    ];
  });
}

function eventOf({ name, id = "", payload, tags }: First<"appEventEmit">): Intent {
  return { kind: "event", name, id, payload, tags };
}

function messageOf({ to }: First<"messageSend">): Intent {
  return messageTo(to, typeof to === "string" ? undefined : to.start?.input);
}
