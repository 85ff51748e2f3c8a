/** Serves a generated service. Handlers return views: the generated `fromPartial` drops what a message lacks and fills in its defaults. */
import { encoderOf, type TextReader } from "@baton/sdk/contract";
import type { Operations } from "../../app/operations.ts";
import { type Codec, decodeMessage } from "./decode.ts";
import type { IncomingCall } from "./entrance-request.ts";
import { type Method, type MethodContext, unary } from "./methods.ts";

/** The fields from which a message can be built. Any field may be absent, and lists may be read-only. */
export type Fields<Message> = Message extends Date | Uint8Array
  ? Message
  : Message extends readonly (infer Item)[]
    ? readonly Fields<Item>[]
    : Message extends object
      ? { readonly [Name in keyof Message]?: Fields<Message[Name]> | undefined }
      : Message;

interface MessageType<Message> extends Codec<TextReader, Message> {
  encode(message: Message): { finish(): Uint8Array };
  fromPartial(fields: never): Message;
}

interface Rpc<Request = unknown, Response = unknown> {
  readonly name: string;
  readonly requestType: MessageType<Request>;
  readonly responseType: MessageType<Response>;
}

interface Service {
  readonly fullName: string;
  readonly methods: Readonly<Record<string, Rpc>>;
}

type Handler<Of extends Rpc> = (
  request: ReturnType<Of["requestType"]["decode"]>,
  operations: Operations,
  call: IncomingCall,
) => Promise<Answer<ReturnType<Of["responseType"]["decode"]>>>;

type Answer<Response> = keyof Response extends never ? void : Fields<Response>;

/**
 * The methods of a service. A missing one does not compile.
 *
 * @param custom streams, and the submits, which skip the conversion
 */
export function serve<Of extends Service, Custom extends keyof Of["methods"] = never>(
  context: MethodContext,
  service: Of,
  handlers: NoInfer<{
    readonly [Name in Exclude<keyof Of["methods"], Custom>]: Handler<Of["methods"][Name]>;
  }>,
  custom?: Readonly<Record<Custom, Method>>,
): readonly Method[] {
  const methods = Object.entries(service.methods).flatMap(
    ([key, { name, requestType, responseType }]) => {
      const handle: unknown = Reflect.get(handlers, key);
      if (typeof handle !== "function") return [];
      const encode = encoderOf(responseType);
      const definition = {
        path: `/${service.fullName}/${name}`,
        responseSerialize: (fields: unknown) => encode(toMessage(responseType, fields ?? {})),
      };
      return unary(
        context,
        definition,
        decodeMessage(requestType),
        async (...given): Promise<unknown> => Reflect.apply(handle, undefined, given),
      );
    },
  );
  return [...methods, ...Object.values<Method>(custom ?? {})];
}

/** The message that has these fields. */
export function toMessage<Message>(
  type: MessageType<Message>,
  fields: NoInfer<Fields<Message>>,
): Message {
  // The generated signature rejects read-only lists and extra properties, which its code handles.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  return type.fromPartial(fields as never);
}
