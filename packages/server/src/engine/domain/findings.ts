/** What `baton doctor` says about the state of the engine. */
import type { Finding } from "../../base/finding.ts";
import { MISSING_VERSION_REMEDY, type MissingVersion } from "./workers/code-versions.ts";
import type { LoopView } from "./views/health-view.ts";

/** A loop, with the error of its latest pass. */
export type LoopState = LoopView & { readonly error: string | undefined };

/** Of one loop, the items that it still retries or gave up during the last day. */
export interface SetAsideCount {
  readonly loop: string;
  readonly is_retried: boolean;
  readonly count: number;
}

/** A task with queued jobs in a queue from which no connected worker takes it. */
export interface UnservedTask {
  readonly namespace: string;
  readonly queue: string;
  readonly task: string;
}

export function loopFindings(loops: readonly LoopState[]): readonly Finding[] {
  return loops
    .filter(({ isStalled, error }) => isStalled || error !== undefined)
    .map(({ server, name, isStalled, lagMs, error }) => ({
      severity: isStalled ? "error" : "warning",
      check: "loops",
      message: [
        `The loop ${name} on ${server}`,
        isStalled ? `is ${Math.round(lagMs / 1_000)} s behind.` : "is failing.",
        ...(error === undefined ? [] : [`Its last pass failed: ${error}`]),
      ].join(" "),
      remedy:
        error === undefined
          ? "Look for locks and long queries in pg_stat_activity, and check the load of the server and the database."
          : `Fix the cause; the loop retries by itself. The server's log has the details, with "loop": "${name}".`,
    }));
}

export function setAsideFindings(counts: readonly SetAsideCount[]): readonly Finding[] {
  return counts.map(({ loop, is_retried: isRetried, count }) => {
    const items = count === 1 ? "1 item" : `${count} items`;
    return {
      severity: isRetried ? "error" : "warning",
      check: "set aside",
      message: isRetried
        ? `The loop ${loop} cannot process ${items}.`
        : `The loop ${loop} gave up ${items} during the last day.`,
      remedy: isRetried
        ? "Fix the reason, or cancel or delete the item. The loop retries it by itself."
        : "Fix the reason, then retry or resend the item if you still need it.",
    };
  });
}

export function workerFindings(tasks: readonly UnservedTask[]): readonly Finding[] {
  return tasks.map(({ namespace, queue, task }) => ({
    severity: "warning",
    check: "workers",
    message: `Jobs of the task ${task} wait in the queue ${queue} of the namespace ${namespace}, and no connected worker takes them.`,
    remedy: "Start a worker with this task and queue, or cancel the jobs.",
  }));
}

export function codeVersionFindings(versions: readonly MissingVersion[]): readonly Finding[] {
  return versions.map(({ namespace, workflow, version, runCount }) => ({
    severity: "warning",
    check: "code versions",
    message:
      `${runCount === 1 ? "1 run" : `${runCount} runs`} of the workflow ${workflow} in the namespace ${namespace} ` +
      `${runCount === 1 ? "is" : "are"} pinned to the code version ${JSON.stringify(version)}, which no connected worker has.`,
    remedy: MISSING_VERSION_REMEDY,
  }));
}

/** Nothing tells a worker that is still at work from one whose report is lost, and a new attempt could run beside the first. */
export function restoreFindings(polledJobIds: readonly string[]): readonly Finding[] {
  return polledJobIds.map((id) => ({
    severity: "warning",
    check: "restore",
    message: `Job ${id} was polled before the database was restored. If the restore has lost its report, it waits for its timeout.`,
    remedy: "If its worker has finished, report the task again, or as FAILED to run it again now.",
  }));
}

export interface LostValue {
  readonly id: string;
  readonly namespaceId: number;
  readonly namespace: string;
  /** Some of the jobs and runs that refer to it. */
  readonly ownerIds: readonly string[];
  /** Of all lost values. */
  readonly lostCount: number;
}

export function lostValueFindings(values: readonly LostValue[]): readonly Finding[] {
  return values.map(({ id, namespaceId, namespace, ownerIds, lostCount }, index) => ({
    severity: "error",
    check: "values",
    message:
      `The stored value ${id} (${index + 1} of ${lostCount}) in namespace ${namespace} is missing from the bucket. ` +
      `Jobs and runs that refer to it: ${ownerIds.join(", ") || "none"}.`,
    remedy:
      "Check BATON_VALUE_STORE on every server, and the permissions s3:ListBucketVersions and s3:GetObjectVersion. " +
      `Otherwise restore the objects below ${namespaceId}/${id}/ from a backup, or cancel that work.`,
  }));
}
