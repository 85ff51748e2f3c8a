/** Makes gRPC requests with long lists of jobs, runs or events wait in the queue of bulks before they are decoded. */
import { EventEmitter } from "node:events";

import { AppEventServiceService, JobServiceService, RunServiceService } from "@baton/sdk/contract";
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

import { BULK_JOBS_MAX } from "../../../base/limits.ts";
import {
  UNQUEUED_BYTES_MAX,
  UNQUEUED_ITEMS_MAX,
  type Bulk,
} from "../../../base/memory/bulk-queue.ts";
import { PROCESS_BUDGET } from "../../../base/memory/memory-budget.ts";
import type { IncomingCall } from "../entrance-request.ts";
import type { Received } from "./received.ts";

/** The unary methods whose request is a list. The batches of a submit stream wait too. */
export const BULK_PATHS: ReadonlySet<string> = new Set([
  JobServiceService.submitMany.path,
  JobServiceService.submitGroup.path,
  RunServiceService.startMany.path,
  RunServiceService.startUnique.path,
  RunServiceService.startGroup.path,
  AppEventServiceService.emitGroup.path,
]);

/** The methods whose large messages wait, however short their lists are. The SDK's groups of single calls are not among them. */
export const LARGE_BULK_PATHS: ReadonlySet<string> = new Set([
  JobServiceService.submitMany.path,
  JobServiceService.submitStream.path,
  RunServiceService.startMany.path,
  RunServiceService.startUnique.path,
]);

/** The field number of the list, which is the same in all of these requests. */
const LIST_FIELD = 1;

/**
 * @param call its cancellation ends the wait. Absent: the request is served even if its client leaves
 * @returns undefined if the request is small, and need not wait
 * @throws AppError as {@link BulkQueue.enter}; the request is then dropped
 */
export function bulkTurn(
  request: Received<unknown>,
  { caller, code }: Pick<Bulk, "caller" | "code">,
  call?: IncomingCall,
): Promise<Disposable> | undefined {
  if (request.isSmall) return undefined;
  const itemCount = request.peek(listLength);
  const isLarge = request.byteCount > UNQUEUED_BYTES_MAX && LARGE_BULK_PATHS.has(request.path);
  if (!isLarge && itemCount <= UNQUEUED_ITEMS_MAX) return undefined;
  const left = new AbortController();
  // A multiplexed call cannot be cancelled by itself.
  if (call instanceof EventEmitter) call.once("cancelled", () => left.abort());
  return PROCESS_BUDGET.bulks
    .enter({ caller, code, itemCount, bytes: request.byteCount, signal: left.signal })
    .catch((error: unknown) => {
      request.drop();
      request.onTaken?.();
      throw error;
    });
}

/** Counts the items of a request's list without decoding them. Counting stops just above the length of the longest valid list. */
function listLength(bytes: Buffer): number {
  const reader = new BinaryReader(bytes);
  let count = 0;
  try {
    // Other fields count towards the limit too, because skipping millions of them would block the server.
    for (let fields = 0; reader.pos < reader.len && fields <= BULK_JOBS_MAX; fields += 1) {
      const [number, wireType] = reader.tag();
      if (wireType === WireType.StartGroup) break;
      if (number === LIST_FIELD) count += 1;
      reader.skip(wireType);
    }
  } catch {
    // The request is malformed. Its decoder reports that to the caller later.
  }
  return count;
}
