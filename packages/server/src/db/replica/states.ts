/** Why a host of BATON_READ_DATABASE_URL is not read, and what to do. */
import { reasonOf } from "../../base/error-reason.ts";
import { isConflictError, isConnectionError, isLockTimeout } from "../errors.ts";

const FAULTS = {
  unreachable: {
    text: "does not answer",
    remedy: "Check that it runs, and BATON_READ_DATABASE_URL.",
  },
  behind: {
    text: "lacks the primary's latest commits",
    remedy:
      "Check that it streams from this primary, and that its replay is not paused or delayed.",
  },
  conflict: {
    text: "has a conflict between reads and replay",
    remedy: "Set hot_standby_feedback = on there, and look for exclusive locks on the primary.",
  },
  promoted: {
    text: "is neither a standby nor Baton's primary",
    remedy: "Rebuild it as a streaming standby of the primary.",
  },
  foreign: {
    text: "is no copy of Baton's database",
    remedy: "Name a streaming standby of the primary, and the same database.",
  },
  primary: {
    text: "is the primary",
    remedy: "Name a standby in BATON_READ_DATABASE_URL, or all hosts.",
  },
  clock_wrong: {
    text: "has a clock that differs from the primary's",
    remedy: "Synchronize both clocks.",
  },
  unverified: {
    text: "cannot be checked, because a statement on the primary failed",
    remedy: "Check the load of the primary, that it accepts writes, and its synchronous standbys.",
  },
  failing: {
    text: "refuses a login or a query",
    remedy: "Check its log, and that its role may read the schema baton.",
  },
} as const;

export class Fault extends Error {
  readonly state: keyof typeof FAULTS;
  readonly remedy: string;

  constructor(state: Fault["state"], detail?: string) {
    super(`${FAULTS[state].text}${detail === undefined ? "" : ` (${detail})`}`);
    this.state = state;
    this.remedy = FAULTS[state].remedy;
  }
}

export function faultOf(error: unknown): Fault {
  if (error instanceof Fault) return error;
  const other = isConflictError(error) || isLockTimeout(error) ? "conflict" : "failing";
  return new Fault(isConnectionError(error) ? "unreachable" : other, reasonOf(error));
}
