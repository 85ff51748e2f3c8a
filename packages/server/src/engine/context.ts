/** The context that the handler of an operation gets: the engine's shared objects, and the scope of one call. module.ts builds it. */
import type { Finding } from "../base/finding.ts";
import type { ReadReplica } from "../db/replica/read-replica.ts";
import type { LoopReports } from "./cluster/dispatch/loop-reports.ts";
import type { Page } from "../base/page.ts";
import type { Scope } from "../base/scope.ts";
import type { RiskReader } from "./risks/dispatch/risk-reader.ts";
import type { Database } from "../db/db.ts";
import type { WaitReasonReader } from "./diagnosis/dispatch/wait-reason-reader.ts";
import type { JobSpans } from "./workers/dispatch/job-spans.ts";
import type { Lanes } from "./queues/dispatch/lanes.ts";
import type { SharedReads } from "./background/dispatch/shared-reads.ts";
import type { ChangeTurns } from "./changes/dispatch/change-turns.ts";
import type { Quotas } from "./submit/dispatch/quotas.ts";
import type { Submissions } from "./submit/dispatch/submit.ts";
import type { OutboxHooks } from "./submit/domain/outbox-hooks.ts";
import type { QueueHealthList, WorkHealthList } from "./diagnosis/domain/work-health.ts";
import type { Summaries } from "./diagnosis/dispatch/summaries.ts";
import type { Watchers } from "./watching/dispatch/watchers.ts";
import type { LeaseRenewals } from "./connections/dispatch/lease-renewals.ts";
import type { WorkerEndpoint } from "./connections/dispatch/worker-endpoint.ts";
import type { AroundSubmit } from "./jobs/domain/job-spec.ts";
import type { ErrorGroups } from "./jobs/domain/job-statistics.ts";
import type { JobView } from "./jobs/domain/job-view.ts";
import type { RiskView } from "./risks/domain/risk-view.ts";
import type { Effects } from "./jobs/transactions/effects.ts";
import type { JobOwners } from "./jobs/transactions/job-owner.ts";
import type { SecretKeys } from "./secrets/transactions/secrets.ts";
import type { Manifests } from "./deployments/dispatch/manifests.ts";

/** What the engine offers to the operations of all modules. */
export interface EngineDependencies {
  readonly db: Database;
  /** For callers' queries, with a bound on how long a statement takes. */
  readonly reads: Database;
  /** A standby database, which replaces `reads` in the calls that app/display.ts lists. */
  readonly replica?: ReadReplica | undefined;
  readonly lanes: Lanes;
  readonly manifests: Manifests;
  readonly submissions: Submissions;
  readonly aroundSubmit: AroundSubmit | undefined;
  readonly outbox: OutboxHooks;
  readonly quotas: Quotas;
  readonly changeTurns: ChangeTurns;
  readonly watchers: Watchers;
  /** Explains why jobs wait. The API calls a wait reason a hold. */
  readonly holds: WaitReasonReader;
  readonly risks: RiskReader;
  /** The endpoint at which workers connect. */
  readonly workerEndpoint: WorkerEndpoint;
  readonly leaseRenewals: LeaseRenewals;
  readonly owners: JobOwners;
  readonly databaseConnections: number | undefined;
  readonly connectionCount?: (() => number) | undefined;
  readonly checkSetup?: ((serverCount: number) => readonly Finding[]) | undefined;
  readonly loopReports: LoopReports;
  readonly summaries: Summaries;
  /** This and the next four cache the answers of lists for callers who accept a slightly old one. */
  readonly sharedJobs: SharedReads<Page<JobView>>;
  readonly sharedErrors: SharedReads<ErrorGroups>;
  readonly sharedRisks: SharedReads<readonly RiskView[]>;
  readonly sharedWorkHealth: SharedReads<WorkHealthList>;
  readonly sharedQueueHealth: SharedReads<QueueHealthList>;
  readonly secretKeys: SecretKeys;
  /** Absent: nothing is traced. */
  readonly spans: JobSpans | undefined;
  readonly announce: (effects: Effects) => void;
  readonly isStopping: () => boolean;
  /** Writes to the server's log. */
  readonly warn: (message: string) => void;
}

export type EngineContext = EngineDependencies & Scope;
