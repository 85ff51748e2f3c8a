/**
 * Chooses a version for a job by its input schema. Suppose that version 2 adds a required field while older jobs wait: its workers would
 * fail those jobs with `invalid_input`, although version 1 still runs.
 *
 * So a job that its worker's schema refuses is sent to the workers of another version, by a hidden label. If no running version accepts it,
 * the worker gets it, and its validator decides. schema-release.ts frees the jobs whose version has left.
 */
import { hasOpaque } from "@baton/sdk/internal";

import { readJson } from "../../../base/json/exact-json.ts";
import type { Database } from "../../../db/db.ts";
import { withPatientRetry } from "../../../db/retry.ts";
import { hasLabels, SCHEMAS_LABEL, type Labels } from "../../jobs/domain/worker-selector.ts";
import type { WorkerHello } from "../../workers/domain/worker-hello.ts";
import {
  inputSchemasOf,
  memberOf,
  schemaLabels,
  SCHEMA_MISMATCH,
} from "../../workers/domain/input-schemas.ts";
import type { JobInput, StoredInput } from "../../queues/store/job-move.ts";
import { runningSchemas, type RunningSchema } from "../../workers/store/running-schema.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import { InputCheck } from "../../submit/dispatch/input-check.ts";
import type { SchemaInput } from "../../submit/dispatch/input-schema.ts";
import type { JobDelivery } from "../../workers/dispatch/worker-session.ts";

/** How long the list of running versions is cached. A worker can refuse thousands of jobs in a row, and they share one read. */
const REREAD_MS = 250;

/**
 * Checks the inputs of stored jobs in order to choose a version for them. This check adds no defaults to an input, so it needs no size
 * limit. It reports no unusable schema, because the check at the submit has reported that schema already.
 */
export const ROUTING_CHECK = new InputCheck({
  payloadBytesMax: Infinity,
  onError: () => undefined,
});

interface Dependencies {
  readonly db: Database;
  readonly now: () => number;
}

interface Version {
  readonly schema: string | undefined;
  readonly label: string;
  /** False: its workers are paused, drain or have left. */
  readonly takesJobs: boolean;
}

export class WorkerSchemas {
  /** The hidden label that identifies this worker's schemas. */
  readonly labels: Labels;
  readonly #dependencies: Dependencies;
  readonly #own: ReadonlyMap<string, string>;
  readonly #running = new Map<string, { all: readonly RunningSchema[]; untilMs: number }>();

  constructor(dependencies: Dependencies, hello: WorkerHello) {
    this.#dependencies = dependencies;
    // A polling worker is not a version of the application's code, so it gets every job unchecked.
    this.#own = hello.isPolling === true ? new Map() : inputSchemasOf(hello);
    this.labels = hello.isPolling === true ? {} : schemaLabels(this.#own, hello);
  }

  /** Whether this worker is known to accept a job, without a wait. */
  acceptsNow(job: JobDelivery): boolean {
    const own = this.#toCheck(job);
    return own === undefined || ROUTING_CHECK.fitsNow(job.lane.namespaceId, own);
  }

  /** @returns the label of other workers, if their schema accepts the job and this worker's refuses it */
  async otherVersionFor(job: JobDelivery): Promise<Labels | undefined> {
    const { lane } = job;
    const own = this.#toCheck(job);
    if (own === undefined || (await ROUTING_CHECK.refused(lane.namespaceId, [own])).length === 0)
      return undefined;
    const versions = versionsFor(lane, await this.#runningFor(lane));
    // A version that takes jobs is preferred. A paused or restarting one comes next, because waiting for it is better than failing.
    const takersFirst = versions.toSorted((a, b) => Number(b.takesJobs) - Number(a.takesJobs));
    return firstAccepting(lane, takersFirst.filter(this.#isOther), own.input);
  }

  /**
   * Chooses the next version for a job that this worker's validator has refused. The job visits the other versions from the newest to the
   * oldest. If another validator has passed it to this version, only the older ones remain. Otherwise a job that every version refuses would
   * circle for ever. A job that came here for its JSON Schema may have passed over a newer version that is paused, so it begins with the newest.
   *
   * @returns the label of the next version whose schema does not refuse the job
   */
  async nextVersionFor(
    lane: Lane,
    read: () => Promise<StoredInput | undefined>,
  ): Promise<Labels | undefined> {
    const all = versionsFor(lane, await this.#runningFor(lane));
    const job = all.some(this.#isOther) ? await read() : undefined;
    if (job === undefined) return undefined;
    // A lane requires a version only if a worker has sent the job there. `errorCode`, the error of the job's last attempt, tells why:
    // SCHEMA_MISMATCH for a JSON Schema, and VALIDATOR_MISMATCH for a validator. `all` has the most recently stored manifest first.
    const wasPassedHere =
      lane.wants.requires?.[SCHEMAS_LABEL] !== undefined && job.errorCode !== SCHEMA_MISMATCH;
    const ownIndex = wasPassedHere ? all.findIndex((version) => !this.#isOther(version)) : -1;
    const others = all.slice(ownIndex + 1).filter(this.#isOther);
    return firstAccepting(lane, others, checkedInputOf(lane, job));
  }

  /** With this worker's own label, the job would come straight back. */
  readonly #isOther = ({ label }: Version): boolean => label !== this.labels[SCHEMAS_LABEL];

  #toCheck(job: JobDelivery): SchemaInput | undefined {
    const schema = this.#own.get(job.lane.task);
    if (schema === undefined) return undefined;
    const input = checkedInputOf(job.lane, job);
    return input === undefined ? undefined : { schema, input };
  }

  async #runningFor({ namespaceId, task }: Lane): Promise<readonly RunningSchema[]> {
    const { db, now } = this.#dependencies;
    const known = this.#running.get(task);
    if (known !== undefined && known.untilMs > now()) return known.all;
    const all = await withPatientRetry(db, () => runningSchemas(db, namespaceId, task));
    this.#running.set(task, { all, untilMs: now() + REREAD_MS });
    return all;
  }
}

/** @param input undefined: no schema applies to it */
async function firstAccepting(
  { namespaceId }: Lane,
  versions: readonly Version[],
  input: string | undefined,
): Promise<Labels | undefined> {
  for (const { schema, label } of versions)
    if (input === undefined || (await ROUTING_CHECK.accepts(namespaceId, schema, input)))
      return { [SCHEMAS_LABEL]: label };
  return undefined;
}

/** The labels that a lane requires, apart from a version. */
export function labelsBesideVersion({ wants: selector }: Lane): Labels {
  const { [SCHEMAS_LABEL]: _version, ...others } = selector.requires ?? {};
  return others;
}

/** The versions whose workers could run the jobs of a lane, each with the label that selects it. */
export function versionsFor(lane: Lane, all: readonly RunningSchema[]): readonly Version[] {
  const requires = labelsBesideVersion(lane);
  return all.flatMap(({ schema, workers }) => {
    // A version counts only if one of its workers could lease from this lane. Otherwise a job could be sent to a version that accepts its
    // input but lacks a required label, and would wait there although another version could run it.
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

/** What an input schema applies to: for the job of a function, the input of its run. Undefined for bytes, and for large or encrypted values. */
export function checkedInputOf(
  { isFunction }: Lane,
  { input, inputContentType }: JobInput,
): string | undefined {
  if (inputContentType !== undefined || hasOpaque(input)) return undefined;
  if (!isFunction) return input;
  const ofRun = memberOf(readJson(input), "input");
  return ofRun === undefined ? undefined : JSON.stringify(ofRun);
}
