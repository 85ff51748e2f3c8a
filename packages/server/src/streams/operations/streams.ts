/** Operations on streams. */
import { AppError, jobNotFound } from "../../base/errors.ts";
import { isUuid } from "../../base/job-id.ts";
import { checkName } from "../../base/names.ts";
import { operation, stream, type AllowedTasks } from "../../base/operation.ts";
import { refuse } from "../../base/pages.ts";
import { withRetry } from "../../db/retry.ts";
import type { EngineContext } from "../../engine/context.ts";
import { OF_WORKER, requireOwnJob } from "../../engine/jobs/operations/job-policy.ts";
import type { Appends } from "../dispatch/appends.ts";
import type { Readers } from "../dispatch/readers.ts";
import {
  idOf,
  type Append,
  type AppendAck,
  type StreamInfoView,
  type StreamOwner,
  type StreamPage,
  type StreamQuery,
} from "../domain/stream.ts";
import { streamList, streamOwner, type OwnerRow } from "../store/stream-read.ts";

export interface StreamContext extends EngineContext {
  readonly appends: Appends;
  readonly readers: Readers;
}

const READS = { permission: "payloads:read", namespace: "existing", payloads: "none" } as const;

export const STREAMS = {
  /** @returns for each append a promise that resolves when it is durable, stale or refused */
  streamWrite: operation({
    // Asked only for attempts that the caller's worker holds.
    ...OF_WORKER,
    run: async (
      { appends }: StreamContext,
      sent: readonly Append[],
    ): Promise<readonly Promise<AppendAck>[]> => sent.map((append) => appends.write(append)),
  }),

  /** By name. @throws AppError run_not_found, job_not_found */
  streamList: operation({
    ...READS,
    tasks: { owned: requireOwn },
    object: (owner) => idOf(owner),
    run: async (
      context: StreamContext,
      owner: StreamOwner,
      name?: string,
    ): Promise<readonly StreamInfoView[]> => {
      await requireOwner(context, owner, "");
      return withRetry(context.db, () => streamList(context.db, idOf(owner), name));
    },
  }),

  /** The first page is empty, and comes at once. @throws AppError run_not_found, job_not_found, invalid_argument */
  streamRead: stream({
    ...READS,
    tasks: { owned: (context, { owner }, tasks) => requireOwn(context, owner, tasks) },
    object: ({ owner }) => idOf(owner),
    run: readStream,
  }),
};

async function* readStream(
  context: StreamContext,
  { owner, name, after = 0, follow = true }: StreamQuery,
  signal: AbortSignal,
): AsyncIterable<StreamPage> {
  refuse(checkName("stream", name));
  const { run_id: runId, position } = await requireOwner(context, owner, name);
  const ownerId = idOf(owner).toLowerCase();
  if (runId !== null) {
    const message = `Job ${ownerId} writes to the streams of its run. Read those of run ${runId}.`;
    throw new AppError("invalid_argument", message, { runId });
  }
  if (after < 0 || after > position) {
    const message = `after must be 0 to ${position}, the latest position of the stream, got ${after}`;
    refuse({ field: "after", message });
  }
  yield { entries: [], isLast: false };
  yield* context.readers.read({ ownerId, name, after }, signal, follow ? Infinity : position);
}

async function requireOwner(
  { db, namespaceId }: StreamContext,
  owner: StreamOwner,
  name: string,
): Promise<OwnerRow> {
  const row = isUuid(idOf(owner))
    ? await withRetry(db, () => streamOwner(db, namespaceId, owner, name))
    : undefined;
  if (row === undefined) throw notFound(owner);
  return row;
}

async function requireOwn(
  context: StreamContext,
  owner: StreamOwner,
  tasks: AllowedTasks,
): Promise<void> {
  if ("runId" in owner) throw notFound(owner);
  await requireOwnJob(context, owner.jobId, tasks);
}

function notFound(owner: StreamOwner): AppError {
  return "runId" in owner
    ? new AppError("run_not_found", `Run ${owner.runId} not found.`, owner)
    : jobNotFound(owner.jobId);
}
