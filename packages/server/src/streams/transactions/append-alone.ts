/** An append that needs a decision: it is the first of its writer or to its stream, or the statement of its batch has left it out. */
import type { Transaction } from "../../db/transaction.ts";
import type { Program } from "../../workflows/definitions/domain/program.ts";
import { sourceInRun } from "../domain/source.ts";
import { STREAM_BYTES_MAX, STREAMS_MAX, type Append, type AppendAck } from "../domain/stream.ts";
import * as store from "../store/stream-write.ts";

export interface AppendParts {
  readonly programs: { get(tx: Transaction, id: number): Promise<Program> };
  /** These two are called after the commit. */
  readonly onReset: (ownerId: string, name: string) => void;
  readonly onAppended: (append: Append, row: store.AppendedRow) => void;
}

const STALE = { isStale: true } as const;

/** May be repeated when its answer was lost. @returns `locked`: try again, another transaction holds the job or its run */
export async function appendAlone(
  tx: Transaction,
  parts: AppendParts,
  append: Append,
): Promise<AppendAck | "locked"> {
  const [job, run, sequence] = await Promise.all([
    store.writingJobLock(tx, append),
    store.writingRun(tx, append.jobId),
    store.writerLock(tx, append),
  ]);
  if (job === undefined || (job.run_id !== null && run === undefined)) return STALE;
  if (!job.is_locked) return "locked";
  if (append.sequence <= (sequence ?? 0)) return {};
  if (append.sequence !== (sequence ?? 0) + 1)
    return job.is_cancelled
      ? STALE
      : refusal("unavailable", "Earlier chunks of this attempt are missing in the database.");
  if (sequence === undefined && !(await replaceWriter(tx, parts, append, { job, run })))
    return STALE;
  const bytes =
    append.chunks.length === 0 ? 0 : await store.streamOpen(tx, job.run_id ?? job.id, append);
  if (bytes === undefined || bytes >= STREAM_BYTES_MAX) {
    const limit =
      bytes === undefined ? `${STREAMS_MAX} streams per job or run` : `${STREAM_BYTES_MAX} bytes`;
    const message = `Cannot write to stream "${append.stream}": the limit is ${limit}.`;
    return refusal("resource_exhausted", message);
  }
  const [row] = await store.streamAppend(tx, [append]);
  if (row === undefined) return "locked";
  tx.onCommit(() => parts.onAppended(append, row));
  return {};
}

/** Makes the append's writer that of its source. @returns false if it is outdated */
async function replaceWriter(
  tx: Transaction,
  { programs, onReset }: AppendParts,
  append: Append,
  { job, run }: { job: store.WritingJobRow; run: store.WritingRunRow | undefined },
): Promise<boolean> {
  const source =
    run === undefined
      ? job.id
      : sourceInRun(await programs.get(tx, run.program_id), run.state, job, append.step);
  if (source === undefined) return false;
  const { generation = 1, restart_count: restartCount = 0 } = run ?? {};
  const ownerId = job.run_id ?? job.id;
  const place = { ownerId, source, generation, continuation: generation - restartCount };
  const [streams, isLatest] = await Promise.all([
    store.writerVoid(tx, append, place),
    store.writerInsert(tx, append, place),
  ]);
  tx.onCommit(() => streams.forEach(({ name }) => onReset(ownerId, name)));
  return isLatest;
}

function refusal(code: string, message: string): AppendAck {
  return { refusal: { code, message } };
}
