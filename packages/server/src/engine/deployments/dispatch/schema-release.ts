/**
 * Releases the jobs that wait for one version's input schema (see worker-schemas.ts), when no worker of that version takes jobs. Without
 * this, they would wait for ever after a rollout.
 *
 * Once the version has left and its grace period has ended, all its jobs are offered to all workers. While it may come back, only the jobs
 * that another version's JSON Schema accepts are moved. The others would fail there with `invalid_input`, merely because their own version
 * restarts.
 */
import { BATCH_BYTES_MAX, LEASE_BATCH_MAX } from "../../../base/limits.ts";
import type { Database } from "../../../db/db.ts";
import { SCHEMAS_LABEL, selectorText, type Labels } from "../../jobs/domain/worker-selector.ts";
import { VALIDATOR_MISMATCH } from "../../workers/domain/input-schemas.ts";
import { readyInputs, readyMove, readyMoveSome } from "../../queues/store/job-move.ts";
import { lanesWithoutSchemas, runningSchemas } from "../../workers/store/running-schema.ts";
import type { Effects } from "../../jobs/transactions/effects.ts";
import type { Lane } from "../../queues/dispatch/lane.ts";
import type { Lanes } from "../../queues/dispatch/lanes.ts";
import {
  checkedInputOf,
  labelsBesideVersion,
  ROUTING_CHECK,
  versionsFor,
} from "./worker-schemas.ts";

interface Dependencies {
  readonly db: Database;
  readonly lanes: Lanes;
  readonly announce: (effects: Effects) => void;
}

/**
 * For each lane, how many of its first jobs no other version has accepted. The next pass continues behind them, so that a page of such jobs
 * does not hide the jobs that can move.
 */
const offsets = new WeakMap<Lane, number>();

/** Looks once at each lane that this server knows to require a version's schema, and releases the jobs for which no such worker is available. */
export async function releaseSchemaJobsOnce(dependencies: Dependencies): Promise<void> {
  const { db, lanes, announce } = dependencies;
  const ids = [...lanes.all()].flatMap(({ id, wants: selector }) =>
    selector.requires?.[SCHEMAS_LABEL] ? id : [],
  );
  if (ids.length === 0) return;
  const unserved = await lanesWithoutSchemas(db, ids);
  // `isWorkerExpected`: the lane's version has a worker that is paused, or is within its grace period, so the version may come back.
  const expected = new Set(unserved.flatMap((row) => (row.isWorkerExpected ? row.id : [])));
  for (const lane of await lanes.resolve(unserved.map(({ id }) => id))) {
    if (expected.has(lane.id)) {
      await moveAccepted(dependencies, lane);
      continue;
    }
    const { id } = await laneRequiring(lanes, lane, {});
    while ((await readyMove(db, lane.id, id, LEASE_BATCH_MAX)) > 0)
      announce({ requeuedLaneIds: [id] });
  }
}

/** Checks one page of the jobs of a lane against the versions that take jobs. */
async function moveAccepted({ db, lanes, announce }: Dependencies, lane: Lane): Promise<void> {
  const all = await runningSchemas(db, lane.namespaceId, lane.task);
  const takers = versionsFor(lane, all).filter(({ takesJobs }) => takesJobs);
  if (takers.length === 0) return;
  const page = { limit: LEASE_BATCH_MAX, bytesMax: BATCH_BYTES_MAX };
  let offset = offsets.get(lane) ?? 0;
  let jobs = await readyInputs(db, lane.id, { ...page, offset });
  // The end of the lane is reached. The scan starts again, because other versions may have connected since.
  if (jobs.length === 0 && offset > 0) {
    offset = 0;
    jobs = await readyInputs(db, lane.id, { ...page, offset });
  }
  let left = jobs.flatMap((job) => {
    // `errorCode` is the error of the job's last attempt. VALIDATOR_MISMATCH means that a version's validator has refused the job although
    // its JSON Schema accepts it. If the job moved back to that version, it would be refused again, and `nextVersionFor` would look only at
    // older versions. If none of those accepts it, as when the refusing version is the oldest, the job would die with `invalid_input`.
    // Otherwise it could go back and forth between the lanes.
    const input = job.errorCode === VALIDATOR_MISMATCH ? undefined : checkedInputOf(lane, job);
    return input === undefined ? [] : { id: job.id, input };
  });
  const skippedCount = jobs.length - left.length;
  for (const { schema, label } of takers) {
    const accepted = new Set(await ROUTING_CHECK.accepted(lane.namespaceId, schema, left));
    if (accepted.size === 0) continue;
    const { id } = await laneRequiring(lanes, lane, { [SCHEMAS_LABEL]: label });
    const jobIds = [...accepted].map((job) => job.id);
    if ((await readyMoveSome(db, jobIds, lane.id, id)) > 0) announce({ requeuedLaneIds: [id] });
    left = left.filter((job) => !accepted.has(job));
  }
  offsets.set(lane, offset + skippedCount + left.length);
}

/** The lane that differs from this one only in the version that it requires. */
function laneRequiring(lanes: Lanes, lane: Lane, version: Labels): Promise<Lane> {
  const selector = selectorText(
    { requires: { ...labelsBesideVersion(lane), ...version } },
    lane.wants,
  );
  return lanes.ensure(lane.namespaceId, lane.queue, lane.task, lane.isLimited, selector);
}
