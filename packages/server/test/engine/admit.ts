/** The admission without the dispatch around it. */
import type { Database } from "../../src/db/db.ts";
import type { NewJob } from "../../src/engine/submit/store/job-insert.ts";
import { admitJobs, inOwnCommit } from "../../src/engine/submit/transactions/admit-jobs.ts";
import {
  isAdmissionRefusal,
  stateOf,
  type Candidate,
  type AdmissionVerdict,
} from "../../src/engine/submit/transactions/candidate.ts";

export async function admit(
  db: Database,
  namespaceId: number,
  entrants: readonly Candidate[],
  { keepMs = 60_000, isAllOrNone = false, isRepeat = false } = {},
): Promise<{ readonly results: readonly AdmissionVerdict[] }> {
  let refused: readonly AdmissionVerdict[] | undefined;
  const receiptsOf = (verdicts: readonly AdmissionVerdict[]) => {
    if (!isAllOrNone || !verdicts.some(isAdmissionRefusal)) return [];
    refused = verdicts;
    throw new Error("refused");
  };
  const options = { source: "call", namespaceId, keepMs, isRepeat, receiptsOf } as const;
  try {
    const { verdicts } = await inOwnCommit(db, entrants, isRepeat, (tx) =>
      admitJobs(tx, entrants, options),
    );
    return { results: verdicts() };
  } catch (error) {
    if (refused === undefined) throw error;
    return { results: refused };
  }
}

/** @returns their states */
export async function admitPlain(db: Database, jobs: readonly NewJob[], isRepeat = false) {
  const { results } = await admit(
    db,
    1,
    jobs.map((job) => ({ job })),
    { isRepeat },
  );
  return results.map(stateOf);
}

export const admitAgain = (db: Database, jobs: readonly NewJob[]) => admitPlain(db, jobs, true);
