/** Decides what an event starts. Before its transaction, because the checks of jobs and runs can need connections of their own. */
import { setImmediate as nextTurn } from "node:timers/promises";

import { HEAP_BYTES, START_OPTIONS } from "@baton/sdk/internal";

import { AppError } from "../../base/errors.ts";
import { fillInput, passesFilter } from "../../base/expression/trigger.ts";
import { heldBytesOf } from "../../base/json/json-outline.ts";
import { PROCESS_BUDGET, TEXT_FACTOR } from "../../base/memory/memory-budget.ts";
import { lateFailure } from "../../db/retry.ts";
import type { Lanes } from "../../engine/queues/dispatch/lanes.ts";
import type { CheckedJob, SubmitCheck } from "../../engine/submit/dispatch/submit-check.ts";
import { queueOf } from "../../engine/jobs/domain/new-job.ts";
import {
  subscribedRun,
  type SubscribedRunDependencies,
} from "../../workflows/starts/dispatch/keyed-run.ts";
import type { SubscriptionSpec } from "../domain/app-event.ts";
import { quarantined, startTags, valuesOf, type NamedEvent } from "../domain/delivery.ts";
import { fillStartOptions, jobOptionsOf } from "../domain/start-options.ts";
import type { Subscribers } from "../store/subscription.ts";
import { INLINE_RUNS_MAX } from "../transactions/deliver.ts";
import type { Start } from "../transactions/deliver-starts.ts";
import { WHOLE_PAYLOAD, type Mapping } from "../../engine/deployments/domain/templates.ts";

/** Of the inputs that one transaction holds until its commit. */
const INPUTS_BYTES_MAX = HEAP_BYTES / 3;
/** Filling in larger inputs without a break could outlast the server's lease. */
const TURN_CHARACTERS = 64 * 1024;

export interface PlanParts extends SubscribedRunDependencies {
  readonly lanes: Lanes;
  readonly check: SubmitCheck;
  readonly payloadBytesMax: number;
}

export interface Plan {
  readonly event: NamedEvent;
  readonly subscriptions: Subscribers["subscriptions"];
  /** For a retry. It is not debounced, and its job waits at a full limit: it would replace the work of a later event. */
  readonly isLate?: boolean;
}

/**
 * Calls `write` with a start for each subscription, when the memory budget has room for them. One is `skipped` where its filter is false.
 *
 * @throws AppError unavailable, resource_exhausted
 */
export function withStarts<Result>(
  parts: PlanParts,
  plan: Plan,
  write: (starts: readonly Start<CheckedJob>[]) => Promise<Result>,
): Promise<Result> {
  return withStartsOfAll(parts, [plan], ([starts = []]) => write(starts));
}

/** The most memory that its starts take. */
export function bytesOfPlan(plan: Plan): number {
  const { payload } = plan.event;
  const payloadBytes = heldBytesOf(payload);
  let bytes = payloadBytes + INLINE_RUNS_MAX * TEXT_FACTOR * payload.length;
  // Each reference can stand for the whole payload.
  for (const { input = WHOLE_PAYLOAD } of plan.subscriptions.map((one) => one.definition))
    bytes += TEXT_FACTOR * input.length + (input.split("${").length - 1) * payloadBytes;
  return bytes;
}

/** {@link withStarts} for several events. One after the other, so that the ids of their jobs ascend. */
export function withStartsOfAll<Result>(
  parts: PlanParts,
  plans: readonly Plan[],
  write: (starts: readonly (readonly Start<CheckedJob>[])[]) => Promise<Result>,
): Promise<Result> {
  const bytes = plans.reduce((sum, plan) => sum + bytesOfPlan(plan), 0);
  return new Promise((resolve, reject) => {
    void PROCESS_BUDGET.inTurn("app events", bytes, () => {
      const writing = Array.fromAsync(plans, (plan) => planStarts(parts, plan)).then(write);
      writing.then(resolve, reject);
      // A slow transaction keeps its inputs after its caller was told to try again.
      return writing.catch(lateFailure);
    });
  });
}

async function planStarts(
  parts: PlanParts,
  { event, subscriptions, isLate }: Plan,
): Promise<readonly Start<CheckedJob>[]> {
  const { namespaceId, traceParent } = event;
  // The jobs and runs of an event get its own tags, so they need a link only for those of the work that has emitted it.
  const startedBy = event.startedBy && event.uuid;
  const values = valuesOf(event);
  // Most subscribers take the whole payload, and can share its text.
  const inputs = new Map<string, string>();
  let heldBytes = 0;
  const inputOf = (template: string, isForJob: boolean): string => {
    if (heldBytes > INPUTS_BYTES_MAX) throw tooManyInputs();
    const key = `${isForJob} ${template}`;
    const input =
      inputs.get(key) ?? fillInput(template, values, { bytesMax: parts.payloadBytesMax, isForJob });
    // A run copies its input into its first job.
    const copyCount = Number(!inputs.has(key)) + Number(!isForJob);
    heldBytes +=
      copyCount * input.length * (Buffer.byteLength(input) === input.length ? 1 : TEXT_FACTOR);
    inputs.set(key, input);
    return input;
  };
  const late = isLate === true && { debounce: undefined };
  const workOf = async ({
    definition: { task, workflow = "", options, input: template = WHOLE_PAYLOAD },
    template: hash,
    workflowVersion,
    appliesWhenFull,
  }: Plan["subscriptions"][number]): Promise<Partial<Start<CheckedJob>>> => {
    const mapping: Mapping | undefined =
      hash === undefined
        ? undefined
        : { kind: "subscription", name: event.name, hash, from: event.uuid };
    const input = inputOf(template, task !== undefined);
    if (input.length > TURN_CHARACTERS) await nextTurn();
    if (task === undefined) {
      const own = fillStartOptions(START_OPTIONS.workflow, options, values);
      return {
        run: await subscribedRun(
          parts,
          namespaceId,
          {
            workflow,
            input,
            traceParent,
            startedBy,
            ...own,
            ...late,
            tags: startTags(event, own),
            eventsAfterMs: event.isOvertaken ? event.writtenAtMs : undefined,
          },
          { mapping, version: workflowVersion ?? undefined },
        ),
      };
    }
    const { applyWhenFull = appliesWhenFull, ...own } = jobOptionsOf(options, values);
    const [job] = await parts.check.admit(
      namespaceId,
      [
        {
          task,
          input,
          mapping,
          traceParent,
          startedBy,
          ...own,
          ...late,
          tags: startTags(event, own),
          mayLackLimitKey: true,
        },
      ],
      [],
    );
    const alwaysWaits = isLate === true || applyWhenFull !== true;
    return { job, alwaysWaits, orderedKeys: job?.extra?.orderedKeys };
  };
  const starts: Start<CheckedJob>[] = [];
  for (const subscriber of subscriptions) {
    const { id, definition } = subscriber;
    const { task, workflow, filter } = definition;
    const delivery = {
      subscriptionId: id,
      action: "start",
      task,
      workflow,
      state: "pending",
    } as const;
    try {
      if (passesFilter(filter, values)) starts.push({ delivery, ...(await workOf(subscriber)) });
      else
        starts.push({ delivery: { ...delivery, state: "skipped", error: "The filter is false." } });
    } catch (error) {
      if (
        !(error instanceof AppError) ||
        ["unavailable", "resource_exhausted"].includes(error.code)
      )
        throw error;
      starts.push({
        delivery: { ...delivery, ...quarantined(error) },
        orderedKeys: orderedKeysOf(parts, event, definition),
      });
    }
  }
  return starts;
}

/** Of the job that a refused start would have made, as far as its event has their fields. */
function orderedKeysOf(
  { lanes }: PlanParts,
  event: NamedEvent,
  { task, options, input: template = WHOLE_PAYLOAD }: SubscriptionSpec,
): readonly string[] | undefined {
  if (task === undefined) return undefined;
  const { namespaceId } = event;
  const { queue: own, tags } = START_OPTIONS.task;
  const strict = valuesOf(event);
  const queue = queueOf(
    fillStartOptions({ queue: own }, options, strict),
    lanes.task(namespaceId, task),
  );
  if (!lanes.limits.isOrdered(namespaceId, queue, task)) return undefined;
  // The copy drops the symbol `STRICT`, so a missing field is null instead of an error.
  const values = Object.fromEntries(Object.entries(strict));
  const bytesMax = TEXT_FACTOR * (Buffer.byteLength(event.payload) + template.length);
  const input =
    unlessRefused(() => fillInput(template, values, { bytesMax, isForJob: true })) ?? "null";
  const spec = {
    task,
    input,
    tags: startTags(
      event,
      unlessRefused(() => fillStartOptions({ tags }, options, strict)),
    ),
  };
  const { orderedKeys, problem } = lanes.limits.of(namespaceId, queue, task).permitsOf(spec, queue);
  // A missing key gets a stand-in that unrelated jobs share. Blocking that key would stop them all, so none is blocked.
  return problem === undefined ? orderedKeys : undefined;
}

function unlessRefused<Value>(work: () => Value): Value | undefined {
  try {
    return work();
  } catch (error) {
    if (error instanceof AppError) return undefined;
    throw error;
  }
}

function tooManyInputs(): AppError {
  return new AppError(
    "payload_too_large",
    "The inputs of this event's subscribers do not fit into the server's memory together. Retry the event to deliver the next ones.",
  );
}
