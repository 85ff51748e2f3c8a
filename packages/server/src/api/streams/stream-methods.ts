/** baton.v1.StreamService. */
import {
  encoderOf,
  ReadStreamRequest,
  ReadStreamResponse,
  StreamServiceDefinition,
  StreamServiceService,
  type ListStreamsRequest,
} from "@baton/sdk/contract";

import { AppError } from "../../base/errors.ts";
import type { StreamOwner, StreamPage } from "../../streams/domain/stream.ts";
import { decodeMessage } from "../grpc/decode.ts";
import { serverStream, type Method, type MethodContext } from "../grpc/methods.ts";
import { serve } from "../grpc/serve.ts";

export function streamMethods(context: MethodContext): readonly Method[] {
  const encode = encoderOf(ReadStreamResponse);
  const read = serverStream(
    context,
    {
      path: StreamServiceService.read.path,
      responseSerialize: (page: StreamPage) => encode(pageMessage(page)),
    },
    decodeMessage(ReadStreamRequest),
    ({ name, after, follow, ...ids }, operations, signal) =>
      operations.streamRead({ owner: ownerOf(ids), name, after, follow }, signal),
  );
  return serve(
    context,
    StreamServiceDefinition,
    { list: async (ids, operations) => ({ streams: await operations.streamList(ownerOf(ids)) }) },
    { read },
  );
}

function ownerOf({ runId, jobId }: ListStreamsRequest): StreamOwner {
  if ((runId === "") !== (jobId === "")) return runId === "" ? { jobId } : { runId };
  throw new AppError("invalid_argument", "exactly one of runId and jobId is required");
}

function pageMessage(page: StreamPage): ReadStreamResponse {
  const entries = page.entries.map((entry) => ({
    ...entry,
    chunks: entry.chunks.map((chunk) => Buffer.from(chunk)),
  }));
  return { ...page, entries };
}
