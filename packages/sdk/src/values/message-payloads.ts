/** Finds the payloads in gRPC messages, by the names of their fields. */
import { escapeOpaque, hasOpaque, hasOpaqueForm, unescapeOpaque } from "./opaque.ts";
import { mayHaveName } from "./type-notes.ts";

export interface PayloadField {
  readonly holder: object;
  readonly name: string;
  readonly content: string | Buffer;
  /** The input of a job that is not JSON. As an opaque value it is a base64 string. */
  readonly isBytes: boolean;
}

const NAMES: ReadonlySet<string> = new Set(
  "input startInput result output payload reply value variables details request chunks progress checkpoint fields".split(
    " ",
  ),
);
/** The common prefix of opaque values and type notes, so that one search finds both. */
const MARKER = "$baton";
const MARKER_BYTES = Buffer.from(MARKER);

export function hasMarker(content: string | Buffer | undefined): boolean {
  if (content === undefined || content.length < '{"$batonq":0}'.length) return false;
  return typeof content === "string" ? content.includes(MARKER) : content.includes(MARKER_BYTES);
}

const marked = new WeakSet<object>();

/**
 * Remembers a response whose bytes contain the marker. Every decoder calls this: searching bytes is cheaper than walking through fields.
 */
export function noteMarker<Response>(bytes: Buffer, response: Response): Response {
  if (hasMarker(bytes) && response instanceof Object) marked.add(response);
  return response;
}

export function isMarked(response: unknown): boolean {
  return response instanceof Object && marked.has(response);
}

/** @param list the name of `holder`, if that is a list */
export function payloadFields(
  holder: unknown,
  found: PayloadField[] = [],
  list?: string,
): PayloadField[] {
  if (typeof holder !== "object" || holder === null || holder instanceof Uint8Array) return found;
  for (const [name, content] of Object.entries(holder)) {
    if (NAMES.has(list ?? name) && (typeof content === "string" || Buffer.isBuffer(content))) {
      const type: unknown = name === "input" && Reflect.get(holder, "inputContentType");
      found.push({ holder, name, content, isBytes: Boolean(type) && type !== "application/json" });
    } else payloadFields(content, found, Array.isArray(content) ? name : undefined);
  }
  return found;
}

/** The payload fields that may contain opaque values, type notes or their escapes. */
export function markedFields(message: unknown): readonly PayloadField[] {
  return payloadFields(message).filter(isMarkedField);
}

function isMarkedField({ content, isBytes }: PayloadField): boolean {
  return hasMarker(content) && (!isBytes || hasOpaqueForm(String(content)));
}

export function setField({ holder, name, content }: PayloadField, text: string): void {
  Reflect.set(holder, name, typeof content === "string" ? text : Buffer.from(text));
}

/** Escapes the payloads of a message in place. They must be plain user data, without opaque values. */
export function escapeFields(message: unknown): void {
  for (const field of payloadFields(message)) {
    if (!isMarkedField(field) && (field.isBytes || !mayHaveName(field.content))) continue;
    const text = String(field.content);
    const escaped = escapeOpaque(text);
    // An unchanged field keeps its bytes. Writing the text back would repair invalid UTF-8, which must be refused.
    if (escaped !== text) setField(field, escaped);
  }
}

export function unescapeFields(
  message: unknown,
  unescape: (payload: string) => string = unescapeOpaque,
): void {
  for (const field of markedFields(message)) setField(field, unescape(String(field.content)));
}

/** Replaces the payload of each field with the user's data, opened and unescaped. */
export async function openFields(
  fields: readonly PayloadField[],
  open: (payload: string) => Promise<string>,
): Promise<void> {
  for (const field of fields) {
    const payload = String(field.content);
    if (!hasOpaque(payload)) setField(field, unescapeOpaque(payload));
    else if (!field.isBytes) setField(field, await open(payload));
    else {
      const base64 = String(JSON.parse(await open(payload)));
      Reflect.set(field.holder, field.name, Buffer.from(base64, "base64"));
    }
  }
}

/** A deep copy that shares dates and bytes. */
export function copyOf<Message extends object>(message: Message): Message {
  const copy: Message = Object.assign(Array.isArray(message) ? [] : {}, message);
  for (const [name, member] of Object.entries(message))
    if (Array.isArray(member) || Object.prototype.toString.call(member) === "[object Object]")
      Reflect.set(copy, name, copyOf(Object(member)));
  return copy;
}
