/**
 * Decodes requests strictly. The generated codecs replace invalid UTF-8 with U+FFFD, which would silently change a name or a key. And if a
 * codec throws, grpc-js answers INTERNAL, as if the server were at fault. These decoders return a `malformed` result in both cases, which
 * the method answers with `invalid_argument`.
 */
import { TextDecoder } from "node:util";
import { hasMarker, mayHaveName } from "@baton/sdk/internal";
import { TextReader } from "@baton/sdk/contract";
import { reasonOf } from "../../base/error-reason.ts";

/** A decoded message, or the reason why the bytes are not a valid message. */
export type Decoded<Message> =
  | {
      readonly kind: "ok";
      readonly message: Message;
      /** Set if the bytes may contain an opaque value or a type note, or user data that looks like one and needs escaping. */
      readonly isMarked?: true;
    }
  | { readonly kind: "malformed"; readonly reason: string };

/** The position of a protobuf reader, and the length of its input. */
interface Place {
  readonly pos: number;
  readonly len: number;
}

/** The half of a generated codec that reads. */
export interface Codec<Reader, Message> {
  decode(input: Reader): Message;
}

type DecodeUtf8 = (bytes: Uint8Array) => string;

const utf8 = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/**
 * Makes strict decoders for codecs that read with `Reader`. A codec recognises a reader by its class, and each installed copy of the
 * protobuf library has its own class. So the caller passes the class that its codecs use.
 *
 * @returns for a codec, a function that never throws
 */
export function strictDecoder<Reader extends Place>(
  Reader: new (bytes: Uint8Array, decodeUtf8: DecodeUtf8) => Reader,
): <Message>(codec: Codec<Reader, Message>) => (bytes: Uint8Array) => Decoded<Message> {
  return (codec) => (bytes) => {
    try {
      const reader = new Reader(bytes, decodeUtf8);
      const message = codec.decode(reader);
      // A codec stops at a zero byte or an end-group tag, and ignores the rest. Unread bytes therefore mean a malformed message.
      if (reader.pos === reader.len)
        return Buffer.isBuffer(bytes) && (hasMarker(bytes) || mayHaveName(bytes))
          ? { kind: "ok", message, isMarked: true }
          : { kind: "ok", message };
      return {
        kind: "malformed",
        reason: `the message ends at byte ${reader.pos} of ${reader.len}`,
      };
    } catch (error) {
      return { kind: "malformed", reason: reasonOf(error) };
    }
  };
}

/** Strict decoders for the codecs of `@baton/sdk/contract`. */
export const decodeMessage = strictDecoder(TextReader);

function decodeUtf8(bytes: Uint8Array): string {
  try {
    return utf8.decode(bytes);
  } catch (error) {
    throw new Error("a text field is not UTF-8", { cause: error });
  }
}
