/**
 * Python's SDK records the class and the unset fields of an object in a type note, a member named `$batonq`. This file has what the server
 * does with those notes. The SDK's type-notes.ts adds a tilde to users' members of that name.
 */
import { MESSAGE_NOTE, NOTE_NAME, unescapeNames, withoutClosedNotes } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "./exact-json.ts";

/** A note that does not change the meaning of its object. Fingerprints leave it out, and release 0.2 has stored payloads without it. */
const HINT = /(?:,|(?<=\{))"\$batonq":\{(?:"unset":\[[\w",]*\])?,?(?:"like":"[\w.:<>]*")?\}/g;

/** The name under which a payload has a member of users' data. */
export function storedName<Name>(name: Name): Name | string {
  return typeof name === "string" && /^\$batonq~*$/.test(name) ? `${name}~` : name;
}

export function withoutHints(payload: string): string {
  // Removing the first of several members would leave its comma behind and break the JSON, so such a note is kept.
  return payload.replaceAll(HINT, (note, at: number) =>
    note.startsWith(",") || payload[at + note.length] === "}" ? "" : note,
  );
}

/**
 * Python's SDK reads a payload as it is stored. Other workers get users' `$batonq` members back, and no notes that a strict schema would
 * refuse.
 *
 * @param sdk as in the worker's `Hello`
 */
export function readableBy(sdk: string, payload: string): string {
  return sdk.startsWith("batonq/") ? payload : unescapeNames(withoutClosedNotes(payload));
}

/** Whether two messages with the same fields name different classes, such as an approval and a decline. A class may move to another module. */
export function areOtherClasses(one: string, other: string): boolean {
  const [left = [], right = []] = [one, other].map((payload) =>
    [...payload.matchAll(MESSAGE_NOTE)].flatMap(([, like = ""]) => like.split(":").slice(1)).sort(),
  );
  return left.length === right.length && left.join() !== right.join();
}

/** A message as release 0.3 could store it: without the fields that its sender has not set. */
export function withoutUnsetFields(payload: string): string {
  if (!payload.includes(NOTE_NAME)) return payload;
  return JSON.stringify(readJson(payload), (_name, value: unknown) => {
    if (!isJsonObject(value) || !isJsonObject(value[NOTE_NAME])) return value;
    const { unset } = value[NOTE_NAME];
    const names = new Set<unknown>(Array.isArray(unset) ? unset : []);
    return Object.fromEntries(Object.entries(value).filter(([name]) => !names.has(name)));
  });
}
