/**
 * A repeat is an admission that follows a try whose response from the database was lost. That try may have committed, or may still
 * commit. Both tries use the same job ids, but the primary key alone cannot stop a second insert: a job that has finished has left
 * `baton.job`. So a repeat looks for its ids in both tables, before and after its insert.
 */
import type { Db } from "../../../db/db.ts";
import { requireReplicated } from "../../../db/replication.ts";
import { isFinal } from "../../jobs/domain/job.ts";
import { jobPresent } from "../store/job-enqueue.ts";
import type { Candidate, Verdicts } from "./candidate.ts";

/** Rolls back a repeat whose earlier try was committed after the repeat began. */
class Overtaken extends Error {}

/** Starts a transaction over when an earlier try was committed meanwhile. Each earlier try causes one restart at most. */
export function untilNotOvertaken<Result>(transact: () => Promise<Result>): Promise<Result> {
  return transact().catch((error: unknown) => {
    if (error instanceof Overtaken) return untilNotOvertaken(transact);
    throw error;
  });
}

/** Accepts the jobs that an earlier try inserted, and that may have run since. If there are any, the commit waits for standbys. */
export async function acceptPresent(
  tx: Db,
  candidates: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  const rows = await jobPresent(
    tx,
    candidates.map(({ job }) => job.id),
  );
  if (rows.length > 0) await requireReplicated(tx);
  for (const { id, state } of rows) verdicts.set(id, { kind: "accepted", state });
}

/**
 * The jobs of an earlier try can be committed, run and end after the repeat has looked for them. It would then insert them again, or
 * refuse them because of themselves. So this check comes after the insert, whose rows keep other transactions from inserting the same ids.
 *
 * @param absent jobs that did not exist when the repeat began
 * @throws for {@link untilNotOvertaken}
 */
export async function refuseOvertaken(
  tx: Db,
  absent: readonly Candidate[],
  verdicts: Verdicts,
): Promise<void> {
  const rows = await jobPresent(
    tx,
    absent.map(({ job }) => job.id),
  );
  if (rows.some(({ id, state }) => isFinal(state) || verdicts.get(id)?.kind !== "accepted"))
    throw new Overtaken();
}
