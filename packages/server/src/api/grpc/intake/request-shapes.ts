/** The fields of each method's request, from the descriptors of proto/, with what each field costs in memory once it is decoded. */
import assert from "node:assert/strict";

import { BinaryReader, WireType } from "@bufbuild/protobuf/wire";

import { DESCRIPTORS } from "../../../gen/descriptors.ts";

export interface MessageShape {
  /** The memory of an empty message. The generated codecs give each field a default value. */
  emptyBytes: number;
  /** By field number. */
  readonly fields: (FieldShape | undefined)[];
}

export interface FieldShape {
  /** The memory of one value, without its characters or its own fields. */
  readonly valueBytes: number;
  readonly message: MessageShape | undefined;
  /** For a list of numbers, which can be packed into one field: how each number is encoded. */
  readonly packedAs: WireType | undefined;
  /** See {@link PARSED_COPIES}. */
  readonly parsedCopies: number;
}

/**
 * The fields with JSON that the server keeps as objects, and how many copies it keeps: a workflow is also compiled. Inputs and results
 * are not listed, because the server checks them one at a time and keeps only their text.
 */
const PARSED_COPIES: Readonly<Record<string, number>> = {
  "baton.v1.AppSubscriptionSpec.input": 1,
  "baton.v1.AppSubscriptionTarget.options": 1,
  "baton.v1.Channels.channels": 1,
  "baton.v1.Channels.rules": 1,
  "baton.v1.CustomRule.options": 1,
  "baton.v1.EntryOutline.options": 1,
  "baton.v1.ManifestWorkflow.definition": 2,
  "baton.v1.NewStepRecord.limits": 1,
  "baton.v1.NewStepRecord.request": 1,
  "baton.v1.PutWorkflowRequest.definition": 2,
  "baton.v1.ReturnedSignal.payload": 1,
  "baton.v1.StartRunRequest.definition": 2,
  "baton.v1.TaskDefinition.input_schema": 1,
  "baton.v1.Webhook.input": 1,
  "baton.v1.Webhook.start_input": 1,
};

/** Estimates for V8. */
const [OBJECT_BYTES, SLOT_BYTES, ITEM_BYTES, BUFFER_BYTES] = [64, 12, 48, 200];

/** Numbers from google/protobuf/descriptor.proto. The library's own reader of descriptors would slow down each start of a server. */
const FILE = { package: 2, messages: 4, services: 6 };
const MESSAGE = { name: 1, fields: 2, nested: 3 };
const FIELD = { name: 1, number: 3, label: 4, type: 5, typeName: 6 };
const SERVICE = { name: 1, methods: 2 };
const METHOD = { name: 1, input: 2 };
const TYPE = { string: 9, message: 11, bytes: 12, bit64: [1, 6, 16], bit32: [2, 7, 15] };
const REPEATED = 3;

let byPath: ReadonlyMap<string, MessageShape> | undefined;

/** @param path such as `/baton.v1.JobService/Submit` */
export function requestShapeOf(path: string): MessageShape {
  byPath ??= readRequestShapes();
  const shape = byPath.get(path);
  assert(shape !== undefined, "the method is missing from the descriptors");
  return shape;
}

function readRequestShapes(): ReadonlyMap<string, MessageShape> {
  const messages = new Map<string, MessageShape>();
  const requests = new Map<string, MessageShape>();
  const unseen = new Set(Object.keys(PARSED_COPIES));
  const shapeOf = (name: string): MessageShape => {
    const shape = messages.get(name) ?? { emptyBytes: OBJECT_BYTES, fields: [] };
    messages.set(name, shape);
    return shape;
  };
  const addMessage = (message: Descriptor, scope: string): void => {
    const name = `${scope}.${message.text(MESSAGE.name)}`;
    const shape = shapeOf(name);
    for (const field of message.list(MESSAGE.fields)) {
      const type = field.number(FIELD.type);
      const isList = field.number(FIELD.label) === REPEATED;
      const valueBytes = type === TYPE.bytes ? BUFFER_BYTES : isList ? ITEM_BYTES : SLOT_BYTES;
      const fullName = `${name.slice(1)}.${field.text(FIELD.name)}`;
      unseen.delete(fullName);
      shape.emptyBytes += valueBytes;
      shape.fields[field.number(FIELD.number)] = {
        valueBytes,
        message: type === TYPE.message ? shapeOf(field.text(FIELD.typeName)) : undefined,
        packedAs: isList ? packedWireType(type) : undefined,
        parsedCopies: PARSED_COPIES[fullName] ?? 0,
      };
    }
    for (const nested of message.list(MESSAGE.nested)) addMessage(nested, name);
  };
  for (const text of Object.values(DESCRIPTORS)) {
    const file = new Descriptor(Buffer.from(text, "base64"));
    const scope = file.text(FILE.package);
    for (const message of file.list(FILE.messages)) addMessage(message, `.${scope}`);
    for (const service of file.list(FILE.services))
      for (const method of service.list(SERVICE.methods)) {
        const path = `/${scope}.${service.text(SERVICE.name)}/${method.text(METHOD.name)}`;
        requests.set(path, shapeOf(method.text(METHOD.input)));
      }
  }
  assert.deepEqual([...unseen], [], "PARSED_COPIES names fields that do not exist");
  return requests;
}

function packedWireType(type: number): WireType | undefined {
  if (type === TYPE.string || type === TYPE.bytes || type === TYPE.message) return undefined;
  if (TYPE.bit64.includes(type)) return WireType.Bit64;
  return TYPE.bit32.includes(type) ? WireType.Bit32 : WireType.Varint;
}

/** A message of descriptor.proto, read by field number. */
class Descriptor {
  readonly #numbers: number[] = [];
  readonly #parts: Uint8Array[][] = [];

  constructor(bytes: Uint8Array) {
    const reader = new BinaryReader(bytes);
    while (reader.pos < reader.len) {
      const [field, wireType] = reader.tag();
      if (wireType === WireType.Varint) this.#numbers[field] = reader.uint32();
      else (this.#parts[field] ??= []).push(reader.bytes());
    }
  }

  number(field: number): number {
    return this.#numbers[field] ?? 0;
  }

  text(field: number): string {
    return Buffer.concat(this.#parts[field] ?? []).toString();
  }

  list(field: number): readonly Descriptor[] {
    return (this.#parts[field] ?? []).map((bytes) => new Descriptor(bytes));
  }
}
