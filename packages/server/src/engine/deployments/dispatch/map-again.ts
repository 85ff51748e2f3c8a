/** Makes the input of a leased job anew, with the template of its worker. */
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
 * The row gets it too: a server that takes the worker over reads there which secrets to redact.
 *
 * @returns undefined if the job must be leased again, because its new input falls under other keys of limits
 * @throws AppError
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
  const input = lane.isFunction
    ? JSON.stringify(
        Object.assign({}, readJson(job.input), { input: withoutReferences(readJson(own), own) }),
      )
    : own;
  const mapping = { ...before, hash };
  const mapped = { ...job, input, options: { ...job.options, mapping } };
  // The limit in force may name a field that only one of the versions has. The job keeps its turn then.
  const [had, has] = [job, mapped].map((one) => orderedKeysOf(lanes, one));
  if (had && has && had.symmetricDifference(has).size > 0)
    throw new AppError("change_refused", "This worker's template gives it another ordered key.");
  await valuesOwn(db, [{ id: owner?.kind === "run" ? owner.id : id, input }]);
  const message = `The input was made again, with this worker's template for ${show(mapping.name)}.`;
  const save = (on: Db): Promise<void> =>
    jobInputSet(on, { jobId: id, attempt }, { input, mapping, message });
  if (!lacksPermits(lanes, mapped)) {
    await save(db);
    return mapped;
  }
  await db.transaction(async (tx) => {
    await save(tx);
    await limitAgain(tx, lanes, lane.namespaceId, id);
  });
  return undefined;
}

function lacksPermits(
  { limits }: Lanes,
  { lane: { namespaceId, queue, task }, input, tags, permits: held }: JobDelivery,
): boolean {
  const {
    permits = {},
    orderedKeys = [],
    problem,
  } = limits.of(namespaceId, queue, task).permitsOf({ task, input, tags }, queue);
  return (
    problem === undefined &&
    Object.entries(permits).some(
      ([key, count]) => !orderedKeys.includes(key) && count > (held?.[key] ?? 0),
    )
  );
}

/** @returns undefined if it has none, or its input lacks them */
export function orderedKeysOf(
  { limits }: Lanes,
  { lane: { namespaceId, queue, task }, input, tags }: JobDelivery,
): ReadonlySet<string> | undefined {
  const { orderedKeys, problem } = limits
    .of(namespaceId, queue, task)
    .permitsOf({ task, input, tags }, queue);
  return problem === undefined ? orderedKeys && new Set(orderedKeys) : undefined;
}
