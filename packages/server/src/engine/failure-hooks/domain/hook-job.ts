/** Decides which job runs the failure hook of a dead job. */
import { FAILURE_HOOK_PREFIX } from "@baton/sdk/internal";

import { storableText } from "../../../base/cut-text.ts";
import { asSecretText } from "../../../base/secret-text.ts";
import { splitCodeVersions } from "../../jobs/domain/code-versions.ts";
import type { JobSpec } from "../../jobs/domain/job-spec.ts";
import { hookTagOf, type JobError } from "../../jobs/domain/job.ts";
import { HIDDEN_LABELS, readSelector } from "../../jobs/domain/worker-selector.ts";
import type { TaskDefinition } from "../../queues/domain/task-view.ts";

/** A job as it was when it died. */
export interface DeadJob {
  readonly jobId: string;
  readonly task: string;
  readonly queue: string;
  /** Its worker selector, as text. */
  readonly wants: string;
  readonly attempt: number;
  readonly priority: number;
  readonly runId: string | null;
  readonly input: string;
  readonly inputContentType: string | null;
  readonly tags: readonly string[] | null;
  readonly traceParent: string | null;
  readonly retentionMs: number | null;
  readonly deadRetentionMs: number | null;
  readonly error: JobError | null;
}

export function hookTaskOf({ task }: Pick<DeadJob, "task">): string {
  return FAILURE_HOOK_PREFIX + task;
}

/** @param hook the definition of the hook's task */
export function hookJobOf(dead: DeadJob, hook: TaskDefinition | undefined): JobSpec {
  const { jobId, attempt, error } = dead;
  return {
    task: hookTaskOf(dead),
    // A missing or forbidden secret may be why the job has died, and would kill its hook too.
    input: asSecretText(dead.input),
    inputContentType: dead.inputContentType ?? undefined,
    priority: dead.priority,
    maxAttempts: hook?.maxAttempts,
    tags: [...(dead.tags ?? []), hookTagOf(jobId)],
    traceParent: dead.traceParent ?? undefined,
    startedBy: jobId,
    // The hook's job has a copy of the input, which must not be kept longer than the task has declared.
    retentionMs: dead.retentionMs ?? undefined,
    deadRetentionMs: dead.deadRetentionMs ?? undefined,
    ...(hook?.queue === undefined ? placeOf(dead) : { queue: hook.queue }),
    failure: {
      jobId,
      attempt,
      runId: dead.runId ?? undefined,
      code: storableText(error?.code ?? ""),
      message: storableText(error?.message ?? ""),
    },
  };
}

/**
 * Queues and labels can stand for regions or tenants, each with its own database. So a hook that declares no queue goes only to workers
 * that could have run its job. The labels by which Baton chooses a version of the code are left out, because the hook takes any input.
 */
function placeOf({ queue, wants }: DeadJob): Pick<JobSpec, "queue" | "requires"> {
  const { labels } = splitCodeVersions(readSelector(wants).requires);
  const own = Object.entries(labels).filter(([name]) => !HIDDEN_LABELS.includes(name));
  return { queue, requires: own.length === 0 ? undefined : Object.fromEntries(own) };
}
