/**
 * Estimates the memory that a request will take, without decoding it. The size in bytes says little: an empty job is two bytes on the
 * wire, and several hundred bytes as an object.
 */
import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

import { parsedBytesOf } from "../../../base/json/json-outline.ts";
import { requestShapeOf, type FieldShape, type MessageShape } from "./request-shapes.ts";

export interface RequestCost {
  /** The memory of the decoded messages and lists, without the characters of their texts. */
  objectBytes: number;
  /** The memory of the JSON fields that the server parses and keeps as objects. */
  jsonBytes: number;
}

/** The charge for an unknown field. Such a field takes no memory, but skipping millions of them would block the server for seconds. */
const UNKNOWN_FIELD_BYTES = 48;
/** The charge for an item of a long list. Validation writes a sentence for each invalid item, which takes far more memory than the item. */
const LONG_LIST_ITEM_BYTES = 512;
/** Fields beyond this count are charged as items of a long list. A job with all its options and tags has fewer fields. */
const SHORT_MESSAGE_FIELDS_MAX = 100;
/** The nesting limit of the generated codecs. */
const DEPTH_MAX = 100;

/**
 * @param objectBytesMax counting stops above this
 * @throws Error if the bytes are not a well-formed message
 */
export function requestCost(path: string, bytes: Buffer, objectBytesMax: number): RequestCost {
  const cost = { objectBytes: 0, jsonBytes: 0 };
  const reader = new BinaryReader(bytes);
  const hasMore = (end: number): boolean => {
    if (cost.objectBytes > objectBytesMax) return false;
    // The codecs read on when a value crosses the end of its message. They would then find fields that were never counted.
    if (reader.pos > end) throw new RangeError("premature EOF");
    return reader.pos < end;
  };
  const addContent = (field: FieldShape | undefined, depth: number): void => {
    const end = reader.uint32() + reader.pos;
    if (end > reader.len) throw new RangeError("premature EOF");
    if (field?.message !== undefined) addMessage(field.message, end, depth + 1);
    else if (field?.packedAs !== undefined)
      for (; hasMore(end); cost.objectBytes += field.valueBytes) reader.skip(field.packedAs);
    else if (field !== undefined && field.parsedCopies > 0)
      cost.jsonBytes += field.parsedCopies * parsedBytesOf(bytes.subarray(reader.pos, end));
    reader.pos = end;
  };
  const addMessage = ({ emptyBytes, fields }: MessageShape, end: number, depth: number): void => {
    if (depth > DEPTH_MAX) throw new RangeError(`more than ${DEPTH_MAX} levels of nesting`);
    cost.objectBytes += emptyBytes;
    for (let count = 0; hasMore(end); count += 1) {
      if (count >= SHORT_MESSAGE_FIELDS_MAX) cost.objectBytes += LONG_LIST_ITEM_BYTES;
      const [number, wireType] = reader.tag();
      const field = fields[number];
      cost.objectBytes += field?.valueBytes ?? UNKNOWN_FIELD_BYTES;
      if (wireType === WireType.LengthDelimited) addContent(field, depth);
      else if (wireType === WireType.Varint) reader.uint32();
      else if (wireType === WireType.StartGroup) throw new RangeError("proto3 has no groups");
      else reader.skip(wireType);
    }
  };
  addMessage(requestShapeOf(path), reader.len, 1);
  return cost;
}
