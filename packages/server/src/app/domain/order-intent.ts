/** What an outbox entry or a call is going to do, as far as its order depends on that. */
import { OUTLINE_BYTES_MAX, type EntryOutline } from "@baton/sdk/internal";
import { z } from "zod";

/** The SQL function takes options of any type. Those of a wrong one get their entry refused later. */
const lenient = <Value>(schema: z.ZodType<Value>) => schema.optional().catch(undefined);
const text = lenient(z.string());
const Options = z.object({
  queue: text,
  // An array schema would keep an issue for each of a million bad items.
  tags: lenient(
    z.custom<readonly string[]>(
      (tags) => Array.isArray(tags) && tags.every((tag) => typeof tag === "string"),
    ),
  ),
  inputContentType: text,
  idempotencyKey: text,
  uniqueKey: text,
  whenFull: text,
  limit: lenient(z.object({ key: z.string(), count: z.number() })),
});
const EntryOptions = Options.extend({
  correlationId: text,
  debounce: lenient(z.object({ key: z.string() })),
  to: lenient(
    z.string().or(z.object({ workflow: z.string(), key: z.string(), start: lenient(Options) })),
  ),
});

interface Work extends Readonly<z.infer<typeof Options>> {
  /** JSON text. Undefined: it is unknown. */
  readonly input: string | undefined;
}

interface Start extends Work {
  readonly kind: "run";
  readonly workflow: string;
}

export type Intent = { readonly entryId?: string; readonly debounceId?: string | undefined } & (
  | (Work & { readonly kind: "job"; readonly task: string })
  | Start
  | {
      readonly kind: "message";
      /** An id is in lower case. */
      readonly to: string | { readonly workflow: string; readonly key: string };
      readonly start?: Start | undefined;
      readonly isCancel?: boolean;
    }
  | {
      readonly kind: "event";
      readonly name: string;
      readonly id: string;
      readonly payload: string | undefined;
      readonly tags?: readonly string[] | undefined;
    }
  /** A change by a filter, of one task or workflow, or of all. */
  | { readonly kind: "jobs" | "runs"; readonly name: string | undefined }
  | { readonly kind: "invalid" }
);

export type IntentOf<Kind extends Intent["kind"]> = Extract<Intent, { readonly kind: Kind }>;

type Addressee =
  | string
  | {
      readonly workflow: string;
      readonly key: string;
      readonly start?: Omit<Work, "input"> | undefined;
    };

export function intentOfEntry({ id, kind, name, content, options: json }: EntryOutline): Intent {
  const given =
    json.length > OUTLINE_BYTES_MAX
      ? undefined
      : attempt(() => EntryOptions.parse(JSON.parse(json)));
  if (given === undefined) return { kind: "invalid" };
  const { correlationId = "", debounce, to = name, ...options } = given;
  const input = content === "" || content.length > OUTLINE_BYTES_MAX ? undefined : content;
  if (kind === "event")
    return {
      kind,
      entryId: id,
      name: correlationId,
      id: options.idempotencyKey || id,
      payload: input,
      tags: options.tags,
    };
  const entry = { entryId: id, debounceId: debounce && debounceIdOf(kind, name, debounce.key) };
  if (kind === "job") return { ...options, ...entry, kind, task: name, input };
  if (kind === "run") return { ...options, ...entry, kind, workflow: name, input };
  return kind === "signal" ? { ...entry, ...messageTo(to, input) } : { kind: "invalid" };
}

export function debounceIdOf(kind: string, name: string, key: string): string {
  return `${kind} debounce ${name} ${key}`;
}

/** @param input of the run that it may start */
export function messageTo(to: Addressee, input?: string): IntentOf<"message"> {
  if (typeof to === "string") return { kind: "message", to: to.toLowerCase() };
  const { workflow, key, start } = to;
  return {
    kind: "message",
    to,
    start: start && { ...start, kind: "run", workflow, uniqueKey: key, input },
  };
}

/** Nothing has checked an entry yet, and one that cannot be read must not stop the others. Its delivery reports the error. */
export function attempt<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}
