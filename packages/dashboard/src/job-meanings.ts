/** What a text can mean that someone types to find jobs. */
import type { JobFilter } from "./job-filter.ts";

export interface Meaning {
  readonly kind: "task" | "queue" | "tag" | "error" | "state" | "version" | "id" | "search";
  readonly text: string;
  /** The jobs that are meant; undefined for a search, and for the one job or run with this id. */
  readonly filter: JobFilter | undefined;
}

interface Named {
  readonly name: string;
}

const NAMES_MAX = 5;
const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;
/** From 8 characters on the server finds ids by their first ones. */
const ID_START = /^[0-9a-f]{8}(-[0-9a-f-]*)?$/i;
/** Codes are names of classes or constants, or fingerprints. */
const ERROR_CODE = /^[\w.$-]+$/;
/** Other versions, such as commit hashes, are linked from the comparison of a canary. */
const VERSION = /^v?\d+(\.\d+)+/;

/** The likeliest meaning first; a tag can be any text. */
export function meaningsOf(
  text: string,
  tasks: readonly Named[],
  queues: readonly Named[],
): readonly Meaning[] {
  if (text === "") return [];
  if (UUID.test(text)) return [{ kind: "id", text: text.toLowerCase(), filter: undefined }];
  const named = (kind: "task" | "queue", all: readonly Named[]) =>
    all
      .filter(({ name }) => name.toLowerCase().includes(text.toLowerCase()))
      .slice(0, NAMES_MAX)
      .map(({ name }): Meaning => ({ kind, text: name, filter: { [kind]: name } }));
  const tag = { kind: "tag", text, filter: { tag: text } } as const;
  const error = { kind: "error", text, filter: { errorCode: text } } as const;
  const retrying = { kind: "state", text: "retrying", filter: { isRetrying: true } } as const;
  const search = { kind: "search", text, filter: undefined } as const;
  return [
    ...(ID_START.test(text)
      ? [{ kind: "id", text: `${text}…`, filter: { idPrefix: text } } as const]
      : []),
    ...named("task", tasks),
    ...named("queue", queues),
    ...(text.length >= 3 && retrying.text.startsWith(text.toLowerCase()) ? [retrying] : []),
    ...(VERSION.test(text) ? [{ kind: "version", text, filter: { version: text } } as const] : []),
    // Tags mostly have a colon. Any other text is rather a part of something.
    ...(text.includes(":") ? [tag, search] : [search, tag]),
    ...(ERROR_CODE.test(text) ? [error] : []),
  ];
}
