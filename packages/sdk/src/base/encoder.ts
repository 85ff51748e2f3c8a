import { BinaryWriter } from "@bufbuild/protobuf/wire";

/** A writer is reused only after messages up to this size, which is enough for one part of a stored value. */
const KEPT_BYTES_MAX = 2 * 1024 * 1024;
/** Shorter messages may be on V8's heap, where asking for their buffer costs more than a copy. */
const COPIED_BYTES_MAX = 4 * 1024;

/** The shared writer. It is unset while in use, and is dropped after a failure, which leaves part of a message in it. */
let spare: BinaryWriter | undefined;

/** Serialises messages with one shared writer. Allocating a new writer's memory costs more than encoding a small message. */
export function encoderOf<Message>(codec: {
  encode(message: Message, writer?: BinaryWriter): { finish(): Uint8Array };
}): (message: Message) => Buffer {
  return (message) => {
    const writer = spare ?? new BinaryWriter();
    spare = undefined;
    const bytes = codec.encode(message, writer).finish();
    if (bytes.length <= KEPT_BYTES_MAX) spare = writer;
    if (bytes.length <= COPIED_BYTES_MAX) return Buffer.from(bytes);
    return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  };
}
