/** The parts of a request as text. */
import { refuse } from "../base/errors.ts";
import { lossyJson } from "../base/json-text.ts";
import { shown } from "../base/shown.ts";

/** A JSON object. @param texts members that are JSON already; parsing them again would round large numbers */
export function bodyOf(
  fields: object,
  texts: Readonly<Record<string, string | undefined>> = {},
): string {
  const members = Object.entries(texts).map(([name, text]) => (text ? `"${name}":${text}` : ""));
  return `{${[lossyJson("options", fields).slice(1, -1), ...members].filter(Boolean).join(",")}}`;
}

/** @throws BatonError invalid_argument for what would lead to another route */
export function segment(field: string, text: string): string {
  if (typeof text !== "string" || /^\.{0,2}$|\p{Surrogate}/u.test(text))
    refuse(`${field} must be a name or an id, got ${shown(text)}`);
  return encodeURIComponent(text);
}

export function queryOf(
  parameters: Readonly<Record<string, string | number | boolean | undefined>>,
): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters))
    if (value !== undefined) query.set(name, String(value));
  return `?${query.toString()}`;
}

/** A random UUID. Pages without HTTPS lack `crypto.randomUUID`. */
export function newId(): string {
  return Array.from(crypto.getRandomValues(new Uint8Array(30)), (byte) => (byte % 16).toString(16))
    .join("")
    .replace(/(.{8})(.{4})(.{3})(.{3})/, "$1-$2-4$3-8$4-");
}
