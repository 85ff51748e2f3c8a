/** Every method in the descriptors of proto/, and expensive requests for them. The descriptors are read with the protobuf library. */
import {
  create,
  createFileRegistry,
  fromBinary,
  type DescField,
  type DescMessage,
  type DescMethod,
} from "@bufbuild/protobuf";
import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";

import { DESCRIPTORS } from "../src/gen/descriptors.ts";

export const registry = createFileRegistry(
  create(FileDescriptorSetSchema, {
    file: Object.values(DESCRIPTORS).map((text) =>
      fromBinary(FileDescriptorProtoSchema, Buffer.from(text, "base64")),
    ),
  }),
);

/** By path. The master's workers serve proto.WorkerService themselves. */
export const SERVED_METHODS: ReadonlyMap<string, DescMethod> = new Map(
  [...registry]
    .flatMap((type) => (type.kind === "service" ? type.methods : []))
    .filter(({ parent }) => parent.typeName !== "proto.WorkerService")
    .map((method) => [`/${method.parent.typeName}/${method.name}`, method]),
);

export interface NestedField {
  readonly field: DescField;
  /** The numbers of the fields around it, outermost first. */
  readonly around: readonly number[];
}

/** The fields of a message at any depth. */
export function fieldsOf(message: DescMessage, outer: readonly DescField[] = []): NestedField[] {
  return message.fields.flatMap((field) => {
    const inner = field.fieldKind === "map" || outer.includes(field) ? undefined : field.message;
    const around = outer.map(({ number }) => number);
    return [{ field, around }, ...(inner ? fieldsOf(inner, [...outer, field]) : [])];
  });
}

/** Wraps content in fields with these numbers, outermost first. */
export function nested(numbers: readonly number[], content: Buffer): Buffer {
  const heads: Uint8Array[] = [];
  let { length } = content;
  for (const number of numbers.toReversed()) {
    const head = new BinaryWriter().tag(number, WireType.LengthDelimited).uint32(length).finish();
    heads.unshift(head);
    length += head.length;
  }
  return Buffer.concat([...heads, content]);
}

/** A list of empty messages or texts. */
export function emptyItems(number: number, count: number): Buffer {
  const item = nested([number], Buffer.alloc(0));
  return Buffer.alloc(count * item.length, item);
}
