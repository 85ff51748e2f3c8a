import { BinaryReader } from "@bufbuild/protobuf/wire";

import { strictDecoder } from "../api/grpc/decode.ts";
import {
  unary,
  type Method,
  type MethodContext,
  type MethodDefinition,
} from "../api/grpc/methods.ts";

/** For the codecs in gen/. */
export const decode = strictDecoder(BinaryReader);

/** `unary` for the methods of one service, with the codec of each request. */
export function unaryMethods(context: MethodContext) {
  return <Request, Response>(
    definition: MethodDefinition<Response>,
    codec: Parameters<typeof decode<Request>>[0],
    handle: Parameters<typeof unary<Request, Response>>[3],
  ): Method => unary(context, definition, decode(codec), handle);
}
