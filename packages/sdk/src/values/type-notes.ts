/**
 * Python's SDK tells its reader the class and the unset fields of an object in a type note, under the name `$batonq`. A user who could
 * write one would decide what a handler gets, so data never has that name: in a payload it gets a tilde, and in an outbox entry or the
 * content of an opaque value it is spelled `\u0024batonq`. docs/protocol.md has the format.
 */

export const NOTE_NAME = "$batonq";

/** JSON can write any letter as an escape, which is gone once a server has parsed it. */
function anySpelling(text: string): string {
  return text.replaceAll(/./g, (letter) => {
    const hex = letter
      .charCodeAt(0)
      .toString(16)
      .replace(/[a-f]/, (digit) => `[${digit}${digit.toUpperCase()}]`);
    return String.raw`(?:[${letter}]|\\u00${hex})`;
  });
}

/** Inside a string, a quote has a backslash before it. */
const NAME = new RegExp(
  String.raw`([{,]\s*)"${anySpelling(NOTE_NAME)}(${anySpelling("~")}*)"(?=\s*:)`,
  "g",
);
const ESCAPED_NAME = /([{,]\s*)"\$batonq~(~*)"(?=\s*:)/g;
const NOTE_START = /([{,]\s*)"\$batonq":/g;

/** A cheap test for text that {@link escapeNames} may change. */
export function mayHaveName(json: { includes(text: string): boolean }): boolean {
  return json.includes(NOTE_NAME) || json.includes(String.raw`\u00`);
}

/**
 * Adds a tilde to the members of user data that are named like a type note.
 *
 * @param keepsNotes the writer has respelled its data, so a member with the plain spelling is a real note, and is kept
 */
export function escapeNames(json: string, keepsNotes: boolean = false): string {
  if (!mayHaveName(json)) return json;
  return json.replace(NAME, (whole, before: string, tildes: string, at: number) => {
    const member = json.slice(at + before.length, at + whole.length + 3);
    // No note is empty. The input schemas of Python's functions allow notes in this way, and would refuse them under another name.
    const isKept = member === '"$batonq":{}' || (keepsNotes && /^"\$batonq":(?:\{|$)/.test(member));
    return isKept ? whole : `${before}"$batonq~${tildes.replaceAll(/\\u007e/gi, "~")}"`;
  });
}

export function hasEscapedName(payload: { includes(text: string): boolean }): boolean {
  return payload.includes('"$batonq~');
}

/** Restores escaped member names, respelled. A second call changes nothing, so a server does this for workers of any release. */
export function unescapeNames(payload: string): string {
  return hasEscapedName(payload)
    ? payload.replace(ESCAPED_NAME, String.raw`$1"\u0024batonq$2"`)
    : payload;
}

/** Respells the members of user data that are named like a type note, for an outbox entry or the content of an opaque value. */
export function respellNames(json: string): string {
  return json.includes(NOTE_NAME) ? json.replace(NOTE_START, String.raw`$1"\u0024batonq":`) : json;
}

/** The note of a model in a message. Its `like` is empty if the model forbids unknown members. */
export const MESSAGE_NOTE =
  /,"\$batonq":\{(?:"unset":\[[\p{ID_Continue}",]*\],)?"like":"([\w.:<>]*)"\}/gu;

/**
 * Removes the notes of models that forbid unknown members, because a strict schema would refuse them. A note that names a class stays: if
 * the value is passed on, Python can then refuse to guess the class.
 */
export function withoutClosedNotes(json: string): string {
  if (!json.includes(NOTE_NAME)) return json;
  return json.replaceAll(MESSAGE_NOTE, (note, like: string) => (like === "" ? "" : note));
}
