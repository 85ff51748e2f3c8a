import type { Quotas } from "../../api/quotas.ts";
import type { SharedReads } from "../../api/shared-reads.ts";
import type { Summaries } from "../../api/summaries.ts";
import type { HoldReader } from "../../dispatch/hold-reader.ts";
import type { JobSpans } from "../../dispatch/job-spans.ts";
import type { Lanes } from "../../dispatch/lanes.ts";
import type { Submissions } from "../../dispatch/submit.ts";
import type { Watchers } from "../../dispatch/watchers.ts";
import type { WorkerDoor } from "../../dispatch/worker-door.ts";
import type { Scope } from "../../domain/scope.ts";
import type { ErrorGroups } from "../../domain/job-statistics.ts";
import type { JobView } from "../../domain/job-view.ts";
import type { Page } from "../../domain/page.ts";
import type { Effects } from "../../operations/effects.ts";
import type { JobOwners } from "../../operations/job-owner.ts";
import type { SecretKeys } from "../../operations/secrets.ts";
import type { Database } from "../../store/db.ts";

/** What the engine offers to the operations of all modules. */
export interface EngineParts {
  readonly db: Database;
  /** For callers' queries, with a bound on how long a statement takes. */
  readonly reads: Database;
  readonly lanes: Lanes;
  readonly submissions: Submissions;
  readonly quotas: Quotas;
  readonly watchers: Watchers;
  readonly holds: HoldReader;
  readonly workerDoor: WorkerDoor;
  readonly owners: JobOwners;
  readonly summaries: Summaries;
  readonly sharedJobs: SharedReads<Page<JobView>>;
  readonly sharedErrors: SharedReads<ErrorGroups>;
  readonly secretKeys: SecretKeys;
  /** Absent: nothing is traced. */
  readonly spans: JobSpans | undefined;
  readonly announce: (effects: Effects) => void;
  readonly isStopping: () => boolean;
}

export type EngineContext = EngineParts & Scope;
