/**
 * The gRPC contract of `proto/baton/v1`: messages, clients and service definitions, for servers and for callers that
 * want the bare wire. Names are those of the proto files; each message is a type and a codec of the same name.
 */
// A reader that the codecs recognise, for servers that decode more strictly than `decode(bytes)` does.
export { TextReader } from "./base/text-reader.ts";
export { encoderOf } from "./base/encoder.ts";
// The wording of refused values, for what a server's commands check themselves.
export { issueText } from "./base/issue-text.ts";
// Servers redact secrets by the same rules as workers.
export { redactJson, Redactor, SHORT_SECRET_CHARACTERS_MAX } from "./base/redactor.ts";
// Servers call the middleware and the validators of plugins by the same rules as the SDK.
export { aroundEnqueue, type EnqueueLayer } from "./middleware/around-enqueue.ts";
export { readFields } from "./plugins/read-fields.ts";
export * from "./wire.ts";
