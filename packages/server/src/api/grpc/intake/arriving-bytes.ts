/**
 * Reports the bytes of a call while they arrive. grpc-js shows a message only when it is complete and decompressed, so a caller could
 * otherwise fill the memory with many unfinished messages. The library has no API for this. This file uses private members of its
 * BaseServerInterceptingCall, and call-gate.ci.test.ts fails if an update changes them.
 */
import type { Readable } from "node:stream";

import { Semaphore } from "@baton/sdk/internal";
import type { ServerInterceptingCallInterface } from "@grpc/grpc-js";

/** Each message begins with a flag for compression, and its length. */
export const PREFIX_BYTES = 5;

interface LibraryCall extends ServerInterceptingCallInterface {
  readonly stream: Readable;
  readonly readQueue: unknown[];
  readonly isReadPending: boolean;
  decoder: {
    readonly readMessageSize?: number;
    readonly readMessageRemaining?: number;
    write(chunk: Buffer): Buffer[];
  };
  readonly cancelled: boolean;
  readonly incomingEncoding: string;
  maxReceiveMessageSize: number;
  decompressMessage(message: Buffer, encoding: string): Buffer | Promise<Buffer>;
}

/** A message of 64 KiB can expand to 64 MiB, and is charged only after that. So only two messages are decompressed at a time. */
const decompressions = new Semaphore(2);

/** @param onBytes gets the size of each chunk, and the growth of each decompressed message */
export function watchArrivingBytes(
  given: ServerInterceptingCallInterface,
  decompressedBytesMax: number,
  onBytes: (count: number) => void,
): void {
  const call = libraryCall(given);
  call.stream.on("data", (chunk: Buffer) => onBytes(chunk.length));
  if (call.incomingEncoding === "identity") return;
  call.maxReceiveMessageSize = decompressedBytesMax;
  const decompress = call.decompressMessage.bind(call);
  call.decompressMessage = (message, encoding) =>
    decompressions.during(1, async () => {
      if (call.cancelled) throw new Error("the call has ended");
      const bytes = await decompress(message, encoding);
      onBytes(PREFIX_BYTES + bytes.length - message.length);
      return bytes;
    });
}

/** Lets the gate observe, pause and resume the arrival of the bytes of one call. */
export interface Arrival {
  /** @param listener is called after the library has taken the chunk */
  onChunk(listener: (count: number) => void): void;
  /** The message of which only a part has arrived. */
  unfinished(): { readonly bytes: number; readonly missingBytes: number } | undefined;
  /** Stops reading the call. grpc-js resumes it whenever the handler asks for a message, so the caller pauses again after each chunk. */
  pause(): void;
  /** Does nothing while the handler wants no message. The library then resumes by itself later. */
  resume(): void;
}

export function arrivalOf(given: ServerInterceptingCallInterface): Arrival {
  const call = libraryCall(given);
  return {
    onChunk: (listener) => call.stream.on("data", (chunk: Buffer) => listener(chunk.length)),
    unfinished: () => {
      const { readMessageSize: bytes = 0, readMessageRemaining: missingBytes = 0 } = call.decoder;
      return missingBytes > 0 ? { bytes, missingBytes } : undefined;
    },
    pause: () => call.stream.pause(),
    resume: () => {
      if (call.isReadPending && call.readQueue.length === 0) call.stream.resume();
    },
  };
}

/** Drops what has arrived, and what still arrives. A caller can keep its side of an ended call open, and the library would keep the bytes. */
export function stopBuffering(given: ServerInterceptingCallInterface): void {
  const call = libraryCall(given);
  call.decoder = { write: () => [] };
  call.readQueue.length = 0;
  call.stream.resume();
}

function libraryCall(call: ServerInterceptingCallInterface): LibraryCall {
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- see the head of the file
  return call as LibraryCall;
}
