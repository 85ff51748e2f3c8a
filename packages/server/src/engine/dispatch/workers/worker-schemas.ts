/**
 * During a rollout, a job goes to a version whose input schema accepts it. A job that its worker's schema refuses is sent to the workers of
 * another version by a hidden label. If no running version accepts it, the worker gets it, and decides.
 */
import { hasOpaque } from "@baton/sdk/internal";

import { readJson } from "../../../base/json/exact-json.ts";
import { LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { hasLabels, SCHEMAS_LABEL, wantsText, type Labels } from "../../domain/wants.ts";
import type { WorkerHello } from "../../domain/worker-hello.ts";
import { inputSchemasOf, memberOf, schemaLabels } from "../../domain/workers/input-schemas.ts";
import { readyMove } from "../../store/jobs/job-move.ts";
import {
  lanesWithoutSchemas,
  runningSchemas,
  type RunningSchema,
} from "../../store/running-schema.ts";
import type { Effects } from "../../transactions/effects.ts";
import type { Lane } from "../lane.ts";
import type { Lanes } from "../lanes.ts";
import type { InputCheck } from "../submit/input-check.ts";
import type { SchemaInput } from "../submit/input-schema.ts";
import type { JobDelivery } from "./worker-session.ts";

/** A worker can refuse thousands of jobs in a row, which share one read. */
const REREAD_MS = 250;

interface Parts {
  readonly db: Database;
  readonly inputs: InputCheck;
  readonly now: () => number;
}

export class WorkerSchemas {
  readonly labels: Labels;
  readonly #parts: Parts;
  readonly #own: ReadonlyMap<string, string>;
  readonly #running = new Map<string, { all: readonly RunningSchema[]; untilMs: number }>();

  constructor(parts: Parts, hello: WorkerHello) {
    this.#parts = parts;
    // A worker that polls is no version of the code.
    this.#own = hello.isPolling === true ? new Map() : inputSchemasOf(hello);
    this.labels = hello.isPolling === true ? {} : schemaLabels(this.#own, hello);
  }

  /** Whether this worker is known to accept a job, without a wait. */
  acceptsNow(job: JobDelivery): boolean {
    const own = this.#toCheck(job);
    return own === undefined || this.#parts.inputs.fitsNow(job.lane.namespaceId, own);
  }

  /** @returns the label of other workers, if their schema accepts the job and this worker's refuses it */
  async otherVersionFor(job: JobDelivery): Promise<Labels | undefined> {
    const { inputs } = this.#parts;
    const { lane } = job;
    const own = this.#toCheck(job);
    if (own === undefined || (await inputs.refused(lane.namespaceId, [own])).length === 0)
      return undefined;
    const { [SCHEMAS_LABEL]: _former, ...requires } = lane.wants.requires ?? {};
    for (const { schema, workers } of await this.#runningFor(lane)) {
      const label = workers.find(
        ({ labels, queues, slots }) =>
          SCHEMAS_LABEL in labels &&
          queues.includes(lane.queue) &&
          slots >= lane.slots &&
          hasLabels(labels, requires),
      )?.labels[SCHEMAS_LABEL];
      // With this worker's own label, the job would come straight back.
      if (label === undefined || label === this.labels[SCHEMAS_LABEL]) continue;
      if (await inputs.accepts(lane.namespaceId, schema, own.input))
        return { [SCHEMAS_LABEL]: label };
    }
    return undefined;
  }

  #toCheck({ lane, input, inputContentType }: JobDelivery): SchemaInput | undefined {
    const schema = this.#own.get(lane.task);
    if (schema === undefined || inputContentType !== undefined || hasOpaque(input))
      return undefined;
    if (!lane.isFunction) return { schema, input };
    const ofRun = memberOf(readJson(input), "input");
    return ofRun === undefined ? undefined : { schema, input: JSON.stringify(ofRun) };
  }

  async #runningFor({ namespaceId, task }: Lane): Promise<readonly RunningSchema[]> {
    const { db, now } = this.#parts;
    const known = this.#running.get(task);
    if (known !== undefined && known.untilMs > now()) return known.all;
    const all = await withRetry(db, () => runningSchemas(db, namespaceId, task));
    this.#running.set(task, { all, untilMs: now() + REREAD_MS });
    return all;
  }
}

/** One pass: the jobs that wait for a version return to all workers, once that version has left and its grace period has ended. */
export async function releaseSchemaJobsOnce(
  db: Database,
  lanes: Lanes,
  announce: (effects: Effects) => void,
): Promise<void> {
  const ids = [...lanes.all()].flatMap(({ id, wants }) =>
    wants.requires?.[SCHEMAS_LABEL] ? id : [],
  );
  if (ids.length === 0) return;
  for (const lane of await lanes.resolve(await lanesWithoutSchemas(db, ids))) {
    const { [SCHEMAS_LABEL]: _gone, ...requires } = lane.wants.requires ?? {};
    const wants = wantsText({ requires }, lane.wants);
    const { id } = await lanes.ensure(
      lane.namespaceId,
      lane.queue,
      lane.task,
      lane.isLimited,
      wants,
    );
    while ((await readyMove(db, lane.id, id, LEASE_BATCH_MAX)) > 0)
      announce({ requeuedLaneIds: [id] });
  }
}
