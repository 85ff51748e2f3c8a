/**
 * The checkpoints of plain jobs, which a handler saves and loads outside its worker's stream. Any server answers, because the job's row
 * decides whether the attempt still runs.
 */
import { CHECKPOINT_BYTES_MAX, opaqueValuesIn } from "@baton/sdk/internal";

import { AppError } from "../../../base/errors.ts";
import { isUuid } from "../../../base/job-id.ts";
import { parseJsonText } from "../../../base/json/json-text.ts";
import { show } from "../../../base/names.ts";
import { IN_NAMESPACE, operation } from "../../../base/operation.ts";
import { LOCAL_ADMINISTRATOR } from "../../../base/scope.ts";
import { withRetry } from "../../../db/retry.ts";
import type { AttemptRef } from "../../jobs/domain/job.ts";
import {
  checkpointGet,
  checkpointPut,
  type ClaimedAttempt,
} from "../../jobs/store/job-checkpoint.ts";
import type { EngineContext } from "../../context.ts";
import { keySuffixOf } from "../../jobs/domain/follow-up-key.ts";

/** Leaves room for encryption and its base64. */
const SEALED_BYTES_MAX = 2 * CHECKPOINT_BYTES_MAX;

/** The statements test the caller's tasks. A checkpoint goes only to the attempt's worker, which has the job's input too. */
const OF_ATTEMPT = {
  ...IN_NAMESPACE,
  permission: "workers:connect",
  tasks: "unrestricted",
  isChange: false,
  object: ({ jobId }: AttemptRef) => jobId,
  payloads: "none",
} as const;

export interface LoadedCheckpoint {
  /** Absent: no attempt has saved one. */
  readonly json: string | undefined;
  /** For the attempt's follow-up keys, if an earlier attempt has saved the checkpoint. */
  readonly keySuffix: string | undefined;
}

export const JOB_CHECKPOINTS = {
  /** @throws AppError stale_lease, invalid_argument */
  jobCheckpointLoad: operation({
    ...OF_ATTEMPT,
    run: async (context: EngineContext, ref: AttemptRef): Promise<LoadedCheckpoint> => {
      const claimed = claimOf(context, ref);
      const row = await withRetry(context.db, () => checkpointGet(context.db, claimed));
      if (row === undefined) throw stale(ref);
      const { value, inherited_at_us: atUs } = row;
      return { json: value ?? undefined, keySuffix: atUs === null ? undefined : keySuffixOf(atUs) };
    },
  }),
  /** Answers after the commit. Safe to repeat. @throws AppError stale_lease, invalid_argument, malformed_json, payload_too_large */
  jobCheckpointSave: operation({
    ...OF_ATTEMPT,
    run: async (
      context: EngineContext,
      sent: AttemptRef & { readonly sequence: number; readonly checkpoint: Uint8Array },
    ): Promise<void> => {
      const claimed = claimOf(context, sent);
      const saved = { sequence: sent.sequence, value: checkedText(sent.checkpoint) };
      if (!(await withRetry(context.db, () => checkpointPut(context.db, claimed, saved))))
        throw stale(sent);
    },
  }),
};

function claimOf(
  { namespaceId, caller }: EngineContext,
  { jobId, attempt }: AttemptRef,
): ClaimedAttempt {
  if (!isUuid(jobId))
    throw new AppError("invalid_argument", `a job id is a UUID, got ${show(jobId)}`);
  const callerName = caller === LOCAL_ADMINISTRATOR ? undefined : caller.name;
  return { jobId, attempt, namespaceId, callerName, tasks: caller.tasks && [...caller.tasks] };
}

function checkedText(checkpoint: Uint8Array): string {
  const parsed = parseJsonText(checkpoint, { bytesMax: SEALED_BYTES_MAX });
  if (parsed.kind !== "ok") throw new AppError(parsed.code, `checkpoint: ${parsed.message}`);
  // Nothing would keep such a value from being deleted, and readers of the job could download a value that is not theirs.
  if (opaqueValuesIn(parsed.text).some(({ stored }) => stored !== undefined))
    throw new AppError("invalid_argument", "checkpoint must not refer to a stored value");
  return parsed.text;
}

function stale({ jobId, attempt }: AttemptRef): AppError {
  const message = `Cannot use the checkpoint of job ${jobId}: this worker does not run attempt ${attempt}.`;
  return new AppError("stale_lease", message, { jobId, attempt });
}
