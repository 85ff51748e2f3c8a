/**
 * The hello, which is the first message of a worker's connection, and its validation. The file also has the request with which a worker
 * renews its lease, and the rule for how much of that lease is left.
 *
 * Not every hello comes from a worker's stream. The compatibility APIs write one for the clients that they represent, and the check of a
 * deployment validates one without connecting a worker.
 */
import { FAILURE_HOOK_PREFIX } from "@baton/sdk/internal";

import { isUuid } from "../../../base/job-id.ts";
import {
  LEASE_MS_MAX,
  LEASE_MS_MIN,
  NAME_CHARACTERS_MAX,
  WORKER_LABELS_MAX,
  WORKER_QUEUES_MAX,
  WORKER_SLOTS_MAX,
  WORKER_TASKS_MAX,
} from "../../../base/limits.ts";
import { show, checkName, checkWorkName, isPlain, type SpecProblem } from "../../../base/names.ts";
import { checkBatch, WORKER_ITEMS_MAX } from "./batch-declaration.ts";
import { checkDefinition } from "../../jobs/domain/check-spec.ts";
import { checkCodeVersion } from "../../jobs/domain/code-versions.ts";
import { SOURCE_CHARACTERS_MAX } from "./namesakes.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import type { GivenSecret } from "../../../base/secret-text.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";
import type { SentManifest } from "../../deployments/domain/manifest.ts";

/** An attempt that a worker has when it connects. */
export interface PresentedAttempt extends AttemptRef {
  /** How long its handler has run, by the worker's clock. Absent while it waits for a slot. */
  readonly runningMs?: number | undefined;
  /** Its worker is too old to report `runningMs`. The age of the lease is used, or each reconnect would restart the timeout. */
  readonly isTimedFromLease?: boolean | undefined;
  /** The worker has given it up, and will report that. */
  readonly isLost?: boolean | undefined;
}

export interface WorkerHello {
  readonly instance: string;
  /** Number of this connection, from 1, as the worker counts them. 0: it does not count them. */
  readonly connection: number;
  readonly name: string;
  readonly tasks: readonly TaskDefinition[];
  /** None means "default". */
  readonly queues: readonly string[];
  readonly slots: number;
  readonly prefetch: number;
  /** See assignment/dispatch/prefetcher.ts. */
  readonly isPrefetchAutomatic?: boolean | undefined;
  /** See workers/dispatch/worker-deadline.ts. */
  readonly hasDeadline?: boolean | undefined;
  /** It can read stored and encoded values. */
  readonly knowsValues?: boolean | undefined;
  readonly labels: Readonly<Record<string, string>>;
  /** The code version of each of its functions, by workflow. */
  readonly codeVersions?: Readonly<Record<string, string>> | undefined;
  /** Where the code of each task is defined. */
  readonly sources?: Readonly<Record<string, string>> | undefined;
  /** The worker may exit when it learns of namesakes (namesakes.ts). So it must not replace the definitions of the disputed tasks. */
  readonly isTentative?: boolean | undefined;
  readonly host: string;
  readonly pid: number;
  readonly sdk: string;
  /** 0: the default. */
  readonly leaseMs: number;
  /** The attempts that the worker still has from earlier connections. */
  readonly held: readonly PresentedAttempt[];
  /** The values that the handlers of those attempts were given. */
  readonly heldSecrets?: readonly GivenSecret[] | undefined;
  /**
   * Set only for the workers of compatibility APIs. The worker asks for each job. It has only the free slots that it opens, and knows only
   * the names of its tasks.
   */
  readonly isPolling?: boolean | undefined;
  /**
   * Another server takes over the worker's attempts when this server is gone. Do not set it for jobs that a server runs or watches itself:
   * after a takeover, nothing would end them.
   */
  readonly outlivesServer?: boolean | undefined;
  /** It cannot be sent to another server, because this server calls it (compat/master/pushed-worker.ts). Unrelated to pinned runs. */
  readonly isPinned?: boolean | undefined;
  /** The worker leaves existing definitions of tasks as they are. This counts only for a hello without a manifest. */
  readonly keepsDefinitions?: boolean | undefined;
  /** The worker's declarations, except those in `tasks`. Absent: its SDK sends them in separate calls. */
  readonly manifest?: SentManifest | undefined;
  /** Equal for equal manifests. A hello that has a manifest without it is registered alone. */
  readonly manifestDigest?: string | undefined;
}

/** A worker's request to renew its lease outside its stream. */
export interface RenewalRequest extends Pick<WorkerHello, "instance" | "leaseMs"> {
  /** How long the thread that runs its handlers has not responded. */
  readonly blockedMs?: number | undefined;
  readonly sealed?: SealedStream | undefined;
}

/** A blocked worker's promise that no job of this connection with a higher serial has begun, or ever will. */
export interface SealedStream {
  readonly connection: number;
  readonly begunSerial: number;
}

/** The first problem of a request, or undefined. */
export function checkRenewal({ instance, leaseMs }: RenewalRequest): SpecProblem | undefined {
  return checkInstance(instance) ?? checkRange("lease_ms", leaseMs, LEASE_MS_MIN, LEASE_MS_MAX);
}

function checkInstance(instance: string): SpecProblem | undefined {
  return isUuid(instance) ? undefined : fault("worker_id", "must be a UUID", instance);
}

/** The first problem of a hello, or undefined. */
export function checkHello(hello: WorkerHello): SpecProblem | undefined {
  // A batch handler has many attempts in each slot. The larger bound matters only for a worker that reconnects with more than 30,000 items,
  // which is the bound for other workers. Under that bound its hello would be refused, and it would lose its running jobs.
  const presentedMax = hello.tasks.some(({ batch }) => batch) ? WORKER_ITEMS_MAX : WORKER_SLOTS_MAX;
  return (
    checkInstance(hello.instance) ??
    checkRange("connection", hello.connection, 0, CONNECTION_NUMBER_MAX) ??
    checkRange("slots", hello.slots, 1, WORKER_SLOTS_MAX) ??
    checkRange("prefetch", hello.prefetch, 0, WORKER_SLOTS_MAX) ??
    checkRange("tasks", hello.tasks.length, 1, WORKER_TASKS_MAX) ??
    checkRange("queues", hello.queues.length, 0, WORKER_QUEUES_MAX) ??
    checkRange("labels", Object.keys(hello.labels).length, 0, WORKER_LABELS_MAX) ??
    checkRange("held", hello.held.length, 0, 2 * presentedMax + PRESENTED_SLACK) ??
    (hello.leaseMs === 0
      ? undefined
      : checkRange("lease_ms", hello.leaseMs, LEASE_MS_MIN, LEASE_MS_MAX)) ??
    [hello.name, hello.host, hello.sdk, ...Object.entries(hello.labels).flat()]
      .filter((text) => text.length > NAME_CHARACTERS_MAX || !isPlain(text))
      .map((text) =>
        fault(
          "name, host, sdk and labels",
          `must be at most ${NAME_CHARACTERS_MAX} plain characters`,
          text,
        ),
      )
      .at(0) ??
    hello.queues.map((queue) => checkName("queue", queue)).find(Boolean) ??
    hello.held.map(checkPresented).find(Boolean) ??
    checkCodeVersions(Object.entries(hello.codeVersions ?? {})) ??
    checkSources(Object.entries(hello.sources ?? {})) ??
    checkDistinct(
      "tasks",
      hello.tasks.map((task) => task.name),
    ) ??
    hello.tasks
      .map(
        (task) =>
          checkWorkName("task", task.name) ??
          checkDefinition(task) ??
          checkFailureHook(task, hello.tasks) ??
          checkBatch(task, hello.slots + hello.prefetch),
      )
      .find(Boolean)
  );
}

/** Without the hook's task, the jobs of the hook would wait for ever. */
function checkFailureHook(
  { name, hasFailureHook }: TaskDefinition,
  tasks: readonly TaskDefinition[],
): SpecProblem | undefined {
  const hook = FAILURE_HOOK_PREFIX + name;
  if (hasFailureHook !== true || tasks.some((task) => task.name === hook)) return undefined;
  return {
    field: "tasks",
    message: `tasks must have ${show(hook)}, because ${show(name)} has a failure hook`,
  };
}

function checkCodeVersions(versions: readonly [string, string][]): SpecProblem | undefined {
  const field = "code_versions";
  return (
    checkRange(field, versions.length, 0, WORKER_TASKS_MAX) ??
    versions
      .map(([name, version]) => checkWorkName(field, name) ?? checkCodeVersion(field, version))
      .find(Boolean)
  );
}

function checkSources(sources: readonly [string, string][]): SpecProblem | undefined {
  const bad = sources.flat().find((text) => text.length > SOURCE_CHARACTERS_MAX || !isPlain(text));
  if (bad === undefined) return checkRange("sources", sources.length, 0, WORKER_TASKS_MAX);
  return fault("sources", `must be at most ${SOURCE_CHARACTERS_MAX} plain characters`, bad);
}

function checkPresented({
  jobId,
  attempt,
  runningMs = 0,
}: PresentedAttempt): SpecProblem | undefined {
  if (!isUuid(jobId)) return fault("held", "must name jobs by UUID", jobId);
  if (runningMs < 0) return fault("held", "must have a running_ms from 0 on", String(runningMs));
  if (attempt >= 1) return undefined;
  return {
    field: "held",
    message: `held must name attempts from 1 on, got ${jobId}, attempt ${attempt}`,
  };
}

function checkDistinct(field: string, names: readonly string[]): SpecProblem | undefined {
  if (new Set(names).size === names.length) return undefined;
  const twin = names.find((name, index) => names.indexOf(name) < index) ?? "";
  return { field, message: `${field} must differ, got ${show(twin)} twice` };
}

/** What the wire and PostgreSQL can count: at one connection a second, 68 years. */
const CONNECTION_NUMBER_MAX = 2 ** 31 - 1;
/** A hello also presents the attempts whose outcomes are not acknowledged yet, so it may name more than its slots and prefetch. */
const PRESENTED_SLACK = 10_000;

function checkRange(
  field: string,
  value: number,
  least: number,
  most: number,
): SpecProblem | undefined {
  if (Number.isInteger(value) && value >= least && value <= most) return undefined;
  return { field, message: `${field} must be from ${least} to ${most}, got ${value}` };
}

function fault(field: string, rule: string, received: string): SpecProblem {
  return { field, message: `${field} ${rule}, got ${show(received)}` };
}

/** What a server knows about leases. Times are in milliseconds. */
export interface LeaseTerms {
  /** For workers that ask for no lease. */
  readonly workerLeaseMs: number;
  /** No server declares this one dead before this time has passed since its last renewal, unless the database's clock jumps forward. */
  readonly trustedMs: number;
  /** Since the last renewal that is known to have succeeded was sent. */
  readonly renewedAgoMs: number;
}

/**
 * How long a worker can rely on its lease, in whole milliseconds. If its server stops renewing its own lease, the jobs are taken back once
 * the server counts as dead and the worker's lease has passed since the server's last renewal. So the server's time since that renewal is
 * subtracted. The worker then renews through another server in time, or else stops starting work and aborts the handlers that ask for that
 * (ADR 35). Without the subtraction it would do so only after another worker may have started its jobs.
 */
export function remainingLeaseMs(leaseMs: number, server: LeaseTerms): number {
  const serverMs = Math.max(leaseMs, server.trustedMs) - server.renewedAgoMs;
  return Math.max(0, Math.floor(Math.min(leaseMs, serverMs)));
}
