/**
 * The first append of an attempt voids the chunks of earlier attempts. A worker that does not implement streams never appends, so readers
 * would take the old chunks for the output of the new attempt. The server therefore makes an empty append for such a worker, before it
 * stores how a handler or step has ended.
 */
import { randomInt } from "node:crypto";

import type * as wire from "@baton/sdk/contract";

import type { AttemptRef } from "../../../engine/jobs/domain/job.ts";
import type { Append } from "../../../streams/domain/stream.ts";
import type { AppendStreamParts } from "./append-stream.ts";

/** @returns undefined if there is nothing to void */
export function voidEarlierChunks(
  { sink, connection, operations }: AppendStreamParts,
  reports: readonly (wire.Outcome | wire.Checkpoint)[],
): Promise<unknown> | undefined {
  if (!sink.isPlain) return undefined;
  const appends = reports
    .filter((report) => connection.hasStreams(report))
    .flatMap((report) => stepsOf(report).map((step) => emptyAppend(report, step)));
  if (appends.length === 0) return undefined;
  return operations.streamWrite(appends).then((acks) => Promise.all(acks));
}

/** The steps that have had an attempt; "" is the handler. */
function stepsOf(report: wire.Outcome | wire.Checkpoint): readonly string[] {
  if (!("records" in report)) return [""];
  return report.records.flatMap(({ record }) =>
    record?.kind === "step" && record.state !== "cancelled" ? [record.name] : [],
  );
}

function emptyAppend({ jobId, attempt }: AttemptRef, step: string): Append {
  // The writer number is negative, and so below the worker's own: this append never voids chunks of the same attempt. It is random, so
  // that it is unique across connections.
  const writer = -randomInt(1, 2 ** 48);
  return { jobId, attempt, writer, sequence: 1, step, stream: "", chunks: [], progress: undefined };
}
