/**
 * Makes the input of a leased job again from its event or tick, with the template of the worker that has leased it. This happens only if a
 * subscription or schedule has made the input with another version's template, as during a rollout. Limits and orders take their keys from
 * the input, so the new input must not let the job bypass a limit or leave its order.
 */
import { AppError } from "../../../base/errors.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import { show } from "../../../base/names.ts";
import { withoutReferences } from "../../../base/secret-text.ts";
import type { Database, Db } from "../../../db/db.ts";
import type { Mapping, Template } from "../domain/templates.ts";
import { jobInputSet } from "../store/mapped-input.ts";
import { valuesOwn } from "../../jobs/store/value-owner.ts";
import { limitAgain } from "../../limits/dispatch/apply-limits.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import type { Manifests } from "./manifests.ts";
import type { JobDelivery } from "../../workers/dispatch/worker-session.ts";

export interface MapDependencies {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly manifests: Manifests;
}

/**
 * Makes the new input, and stores it in the job's row. The row needs it because a server that takes the worker over reads there which
 * secrets to redact.
 *
 * @returns undefined if the job must be leased again, because its new input falls under other keys of limits
 * @throws AppError if the event is gone, the template fails, or the ordered key would change
 */
export async function mapAgain(
  { db, lanes, manifests }: MapDependencies,
  job: JobDelivery,
  before: Mapping,
  { text, hash }: Template,
): Promise<JobDelivery | undefined> {
  const { id, attempt, lane, owner } = job;
  const own = await manifests.handlers[before.kind]?.fill?.(
    db,
    text,
    before.from,
    !lane.isFunction,
  );
  if (own === undefined) throw new AppError("app_event_not_found", "The event is no longer kept.");
  // The job of a function has the run's input in its field `input`. References to secrets in it are escaped, so that an event's data cannot
  // ask for a secret.
  const input = lane.isFunction
    ? JSON.stringify(
        Object.assign({}, readJson(job.input), { input: withoutReferences(readJson(own), own) }),
      )
    : own;
  const mapping = { ...before, hash };
  const mapped = { ...job, input, options: { ...job.options, mapping } };
  // The job's ticket is in the order of its old key, so under another key it could overtake that key's jobs. But the limit in force may
  // name a field that only one of the two inputs has. Then the keys cannot be compared, and the job keeps its ticket.
  const [had, has] = [job, mapped].map((one) => orderedKeysOf(lanes, one));
  if (had && has && had.symmetricDifference(has).size > 0)
    throw new AppError("change_refused", "This worker's template gives it another ordered key.");
  // The new input can refer to large values of the event. They need an owner before the input is stored, or retention could delete them.
  await valuesOwn(db, [{ id: owner?.kind === "run" ? owner.id : id, input }]);
  const message = `The input was made again, with this worker's template for ${show(mapping.name)}.`;
  const save = (on: Db): Promise<void> =>
    jobInputSet(on, { jobId: id, attempt }, { input, mapping, message });
  // The lease has taken the permits for the old input. If the new input has another key, such as another customer, and the job started
  // anyway, it could exceed that key's limit.
  if (!lacksPermits(lanes, mapped)) {
    await save(db);
    return mapped;
  }
  // The input and its new limit keys commit together. The caller then snoozes the job, and its next lease takes the new permits.
  await db.transaction(async (tx) => {
    await save(tx);
    await limitAgain(tx, lanes, lane.namespaceId, id);
  });
  return undefined;
}

/** Whether the job's input needs permits that its lease has not taken. Ordered keys are left out, because `mapAgain` compares those. */
function lacksPermits(
  { limits }: Lanes,
  { lane: { namespaceId, queue, task }, input, tags, permits: taken }: JobDelivery,
): boolean {
  const {
    permits = {},
    orderedKeys = [],
    problem,
  } = limits.of(namespaceId, queue, task).permitsOf({ task, input, tags }, queue);
  return (
    problem === undefined &&
    Object.entries(permits).some(
      ([key, count]) => !orderedKeys.includes(key) && count > (taken?.[key] ?? 0),
    )
  );
}

/** The ordered keys for a job's input. @returns undefined if no ordered limit applies, or the input lacks a value for a key */
export function orderedKeysOf(
  { limits }: Lanes,
  { lane: { namespaceId, queue, task }, input, tags }: JobDelivery,
): ReadonlySet<string> | undefined {
  const { orderedKeys, problem } = limits
    .of(namespaceId, queue, task)
    .permitsOf({ task, input, tags }, queue);
  return problem === undefined ? orderedKeys && new Set(orderedKeys) : undefined;
}
