/** What the server does with the type notes of Python's SDK. The SDK's type-notes.ts keeps users' data from having their name. */
import { MESSAGE_NOTE, NOTE_NAME, unescapeNames, withoutClosedNotes } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "./exact-json.ts";

/** A note that does not change the meaning of its object. Fingerprints leave it out, and release 0.2 has stored payloads without it. */
const HINT = /(?:,|(?<=\{))"\$batonq":\{(?:"unset":\[[\w",]*\])?,?(?:"like":"[\w.:<>]*")?\}/g;

/** The name under which a payload has a member of users' data. */
export function storedName<Name>(name: Name): Name | string {
  return typeof name === "string" && /^\$batonq~*$/.test(name) ? `${name}~` : name;
}

export function withoutHints(payload: string): string {
  // A first member leaves its comma behind, so it stays.
  return payload.replaceAll(HINT, (note, at: number) =>
    note.startsWith(",") || payload[at + note.length] === "}" ? "" : note,
  );
}

/** A payload with the name of notes, as a worker can read it. @param sdk as in its `Hello` */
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
