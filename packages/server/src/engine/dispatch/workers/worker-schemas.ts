/**
 * During a rollout, a job goes to a version whose input schema accepts it. A job that its worker's schema refuses is sent to the workers of
 * another version by a hidden label. If no running version accepts it, the worker gets it, and decides.
 */
import { hasOpaque } from "@baton/sdk/internal";

import { readJson } from "../../../base/json/exact-json.ts";
import type { Database } from "../../../db/db.ts";
import { withRetry } from "../../../db/retry.ts";
import { hasLabels, SCHEMAS_LABEL, type Labels } from "../../domain/wants.ts";
import type { WorkerHello } from "../../domain/worker-hello.ts";
import { inputSchemasOf, memberOf, schemaLabels } from "../../domain/workers/input-schemas.ts";
import { runningSchemas, type RunningSchema } from "../../store/running-schema.ts";
import type { Lane } from "../lane.ts";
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

interface Version {
  readonly schema: string | undefined;
  readonly label: string;
  /** False: its workers are paused, drain or have left. */
  readonly takesJobs: boolean;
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
    const versions = versionsFor(lane, await this.#runningFor(lane));
    const takersFirst = versions.toSorted((a, b) => Number(b.takesJobs) - Number(a.takesJobs));
    for (const { schema, label } of takersFirst) {
      // With this worker's own label, the job would come straight back.
      if (label === this.labels[SCHEMAS_LABEL]) continue;
      if (await inputs.accepts(lane.namespaceId, schema, own.input))
        return { [SCHEMAS_LABEL]: label };
    }
    return undefined;
  }

  #toCheck({ lane, input, inputContentType }: JobDelivery): SchemaInput | undefined {
    const schema = this.#own.get(lane.task);
    if (schema === undefined || inputContentType !== undefined || hasOpaque(input))
      return undefined;
    const checked = checkedInputOf(lane, input);
    return checked === undefined ? undefined : { schema, input: checked };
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

/** The versions whose workers could run the jobs of a lane, each with the label that selects it. */
export function versionsFor(lane: Lane, all: readonly RunningSchema[]): readonly Version[] {
  const { [SCHEMAS_LABEL]: _former, ...requires } = lane.wants.requires ?? {};
  return all.flatMap(({ schema, workers }) => {
    const fitting = workers.filter(
      ({ labels, queues, slots }) =>
        SCHEMAS_LABEL in labels &&
        queues.includes(lane.queue) &&
        slots >= lane.slots &&
        hasLabels(labels, requires),
    );
    const taker = fitting.find(({ isRunning, isPaused }) => isRunning && !isPaused);
    const label = (taker ?? fitting[0])?.labels[SCHEMAS_LABEL];
    return label === undefined ? [] : { schema, label, takesJobs: taker !== undefined };
  });
}

/** What an input schema applies to: for the job of a function, the input of its run. */
export function checkedInputOf({ isFunction }: Lane, input: string): string | undefined {
  if (!isFunction) return input;
  const ofRun = memberOf(readJson(input), "input");
  return ofRun === undefined ? undefined : JSON.stringify(ofRun);
}
