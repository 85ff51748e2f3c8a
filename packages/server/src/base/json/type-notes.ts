/** What the server does with the type notes of Python's SDK. The SDK's type-notes.ts keeps users' data from having their name. */
import { MESSAGE_NOTE, NOTE_NAME, unescapeNames, withoutClosedNotes } from "@baton/sdk/internal";

import { isJsonObject, readJson } from "./exact-json.ts";

/** A note that does not change the meaning of its object. The SDK of 0.2 sent the same call without it. */
const HINT = /(?:,|(?<=\{))"\$batonq":\{(?:"unset":\[[\w",]*\])?,?(?:"like":"[\w.:<>]*")?\}/g;
/** An empty name in `unset` is followed by the keys that the SDK of 0.3 did not send. */
const PATCH = /"\$batonq":\{"unset":\[[\p{ID_Continue}",]*,"",/u;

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

const WITH_TILDE = /[{,]\s*"\$batonq~+"(?=\s*:)/g;
/** Python's SDK of 0.3 obeys any object with the name of notes, however it is spelled. So objects keep their tildes, in both directions. */
const WITH_TILDE_UNLESS_OBJECT = /[{,]\s*"\$batonq~+":(?!\s*\{)/g;

/** @param sdk as in a worker's `Hello`, or a client's user agent */
export function isPython03(sdk: string = ""): boolean {
  return sdk.startsWith("batonq/0.3.");
}

export function withNamesForPython03(payload: string): string {
  return payload.replaceAll(WITH_TILDE_UNLESS_OBJECT, (name) => unescapeNames(name));
}

/**
 * Adds the tilde that an SDK before 0.4 does not add: its member `$batonq~` would otherwise arrive as `$batonq`. TypeScript clients do not
 * name their release, so theirs cannot be told from an escaped name.
 */
export function writtenBy(sdk: string | undefined, json: string): string {
  if (!/^(?:baton-sdk-js|batonq)\/0\.[23]\./.test(sdk ?? "")) return json;
  const names = isPython03(sdk) ? WITH_TILDE_UNLESS_OBJECT : WITH_TILDE;
  return json.replaceAll(names, (name) => name.replace("~", "~~"));
}

/** A payload with the name of notes, as a worker can read it. @param sdk as in its `Hello` */
export function readableBy(sdk: string, stored: string): string {
  // Programs of this release merge a closed model into their records, where the default of an unset field would erase a value.
  const payload =
    sdk.includes("/0.3.") && PATCH.test(stored)
      ? withoutFields(stored, (unset) =>
          unset.includes("") ? unset.slice(unset.indexOf("") + 1) : [],
        )
      : stored;
  if (isPython03(sdk)) return withNamesForPython03(payload);
  if (sdk.startsWith("batonq/0.2.")) return unescapeNames(payload.replaceAll(MESSAGE_NOTE, ""));
  return sdk.startsWith("batonq/") ? payload : unescapeNames(withoutClosedNotes(payload));
}

/** Whether two messages with the same fields name different classes, such as an approval and a decline. A class may move to another module. */
export function areOtherClasses(one: string, other: string): boolean {
  const [left = [], right = []] = [one, other].map((payload) =>
    [...payload.matchAll(MESSAGE_NOTE)].flatMap(([, like = ""]) => like.split(":").slice(1)).sort(),
  );
  return left.length === right.length && left.join() !== right.join();
}

/** A message as the SDK of 0.3 could send it: without the fields that its sender has not set. */
export function withoutUnsetFields(payload: string): string {
  return payload.includes(NOTE_NAME) ? withoutFields(payload, (unset) => unset) : payload;
}

/** @param choose gets the `unset` list of each note, and returns the members to remove from its object */
function withoutFields(payload: string, choose: (unset: unknown[]) => unknown[]): string {
  return JSON.stringify(readJson(payload), (_name, value: unknown) => {
    if (!isJsonObject(value) || !isJsonObject(value[NOTE_NAME])) return value;
    const { unset } = value[NOTE_NAME];
    const names = new Set<unknown>(Array.isArray(unset) ? choose(unset) : []);
    return Object.fromEntries(Object.entries(value).filter(([name]) => !names.has(name)));
  });
}
