import { BinaryWriter } from "@bufbuild/protobuf/wire";

const KEPT_BYTES_MAX = 256 * 1024;

/** Absent while it is in use, and after a failure, which leaves part of a message in it. */
let spare: BinaryWriter | undefined;

/** Serialises messages with one shared writer. Allocating a new writer's memory costs more than encoding a small message. */
export function encoderOf<Message>(codec: {
  encode(message: Message, writer?: BinaryWriter): { finish(): Uint8Array };
}): (message: Message) => Buffer {
  return (message) => {
    const writer = spare ?? new BinaryWriter();
    spare = undefined;
    const bytes = Buffer.from(codec.encode(message, writer).finish());
    if (bytes.length <= KEPT_BYTES_MAX) spare = writer;
    return bytes;
  };
}
