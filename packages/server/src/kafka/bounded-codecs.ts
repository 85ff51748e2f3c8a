/**
 * Bounds what the Kafka library decompresses. It turns all batches of a response into objects at once, and a megabyte can hold
 * gigabytes. If that ended the server, the next one would fetch the same response.
 */
import zlib from "node:zlib";

import { HEAP_BYTES } from "@baton/sdk/internal";
import {
  compressionsAlgorithms,
  compressionsAlgorithmsByBitmask,
  Reader,
} from "@platformatic/kafka";

import { errorCode } from "../db/error-code.ts";

const BATCH_BYTES_MAX = Math.floor(HEAP_BYTES / 3);
/** While more than this is in memory, no further batch is decompressed. */
export const HELD_BYTES_MAX: number = HEAP_BYTES / 10;
/** The memory that the library's objects take for each record and each header, besides their content. */
const [RECORD_BYTES, HEADER_BYTES] = [1_024, 512];
const XERIAL_MAGIC = Buffer.from("\x82SNAPPY\0", "latin1");
const LZ4_MAGIC = 0x184d2204;
const LZ4_RATIO_MAX = 255;

/** The response has to be fetched again, in smaller parts or later. */
export class NoRoom extends Error {}

export class BatchTooLarge extends NoRoom {
  override readonly name = "BatchTooLarge";

  constructor() {
    super(`decompressed, its next batch would take more than ${BATCH_BYTES_MAX} bytes`);
  }
}

export function recordBytes(length: number, headerCount: number): number {
  return RECORD_BYTES + length + headerCount * HEADER_BYTES;
}

/** Replaces the library's codecs in this process. @param heldBytes of earlier responses */
export function boundCodecs(heldBytes: () => number): void {
  const { gzip, zstd, snappy, lz4 } = compressionsAlgorithms;
  const bound = { maxOutputLength: BATCH_BYTES_MAX };
  let responseBytes = 0;
  for (const [codec, decompress] of [
    [gzip, (data: Buffer) => zlib.gunzipSync(data, bound)],
    [zstd, (data: Buffer) => zlib.zstdDecompressSync(data, bound)],
    [snappy, (data: Buffer) => snappy.decompressSync(ifFits(data, snappyBytes(data)))],
    [lz4, (data: Buffer) => lz4.decompressSync(ifFits(data, lz4BytesMax(data)))],
  ] as const) {
    const decompressSync: typeof codec.decompressSync = (data) => {
      if (heldBytes() + responseBytes > HELD_BYTES_MAX) throw new NoRoom();
      // The library parses all batches of a response synchronously, so the count of this response can be reset in the next microtask.
      if (responseBytes === 0) queueMicrotask(() => (responseBytes = 0));
      try {
        const records = decompress(Buffer.isBuffer(data) ? data : data.buffer);
        const bytes = batchBytes(records);
        responseBytes += bytes;
        return ifFits(records, bytes);
      } catch (error) {
        throw errorCode(error) === "ERR_BUFFER_TOO_LARGE" ? new BatchTooLarge() : error;
      }
    };
    compressionsAlgorithmsByBitmask[codec.bitmask] = { ...codec, decompressSync };
  }
}

function ifFits(data: Buffer, bytes: number): Buffer {
  if (bytes > BATCH_BYTES_MAX) throw new BatchTooLarge();
  return data;
}

/** Stops counting beyond the limit. See "Record" in Kafka's message format. */
function batchBytes(records: Buffer): number {
  const reader = Reader.from(records);
  let bytes = 0;
  while (reader.remaining > 0 && bytes <= BATCH_BYTES_MAX) {
    const length = Math.max(0, reader.readVarInt());
    const end = reader.position + length;
    // Attributes, time, offset, key and value precede the count of headers.
    reader.skip(1).readVarInt64();
    reader.readVarInt();
    reader.skip(Math.max(0, reader.readVarInt())).skip(Math.max(0, reader.readVarInt()));
    bytes += recordBytes(length, Math.max(0, reader.readVarInt()));
    reader.position = end;
  }
  return bytes;
}

/** Each block begins with its decompressed size. Java's producers frame several, behind a header of 16 bytes. */
function snappyBytes(data: Buffer): number {
  const sizeAt = (at: number): number => Reader.from(data).skip(at).readUnsignedVarInt() >>> 0;
  if (!XERIAL_MAGIC.equals(data.subarray(0, XERIAL_MAGIC.length))) return sizeAt(0);
  let bytes = 0;
  for (let at = 16; at < data.length; at += 4 + data.readUInt32BE(at)) bytes += sizeAt(at + 4);
  return bytes;
}

/** By the number of blocks, of which producers fill all but the last. See the LZ4 Frame Format Description. */
function lz4BytesMax(data: Buffer): number {
  if (data.readUInt32LE(0) !== LZ4_MAGIC) return data.length * LZ4_RATIO_MAX;
  const flags = data.readUInt8(4);
  const [checksumBytes, sizeBytes, dictionaryBytes] = [
    (flags & 16) / 4,
    flags & 8,
    (flags & 1) * 4,
  ];
  const blockBytesMax = 256 * 4 ** ((data.readUInt8(5) >> 4) & 7);
  let [bytes, at] = [0, 7 + sizeBytes + dictionaryBytes];
  while (at + 4 <= data.length && data.readUInt32LE(at) !== 0) {
    const length = data.readUInt32LE(at) & 0x7fffffff;
    bytes += Math.min(blockBytesMax, length * LZ4_RATIO_MAX);
    at += 4 + length + checksumBytes;
  }
  return bytes + Math.max(0, data.length - at) * LZ4_RATIO_MAX;
}
