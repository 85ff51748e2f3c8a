/** What the gRPC client and the fetch client share of `emit`. */
import { refuse } from "../base/errors.ts";
import { jsonText } from "../base/json-text.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { shown } from "../base/shown.ts";
import { JOB_OPTIONS } from "../jobs/option-table.ts";
import { newId } from "../web/request-text.ts";
import { readEnqueueOptions, type EnqueueOptions } from "../jobs/enqueue-options.ts";

/** `retention` deletes the event that long after its emit, if the server's retention is not over earlier. */
export interface EmitOptions extends Pick<EnqueueOptions, "retention" | "retentionMs"> {
  /** Deduplicates events with the same name and id, for at least 7 days. @default a new one */
  readonly id?: string | undefined;
  /** Tags for the event's jobs and runs. They are never encrypted, so keys and filters can read the tag `order:42` as `tags.order`. */
  readonly tags?: readonly string[] | undefined;
}

export interface EmittedAppEvent {
  readonly id: string;
  /** The event existed: from an earlier call with this id, or from a try of this call whose response was lost. */
  readonly isDuplicate: boolean;
  /** The jobs and runs that it starts, cancels or signals. 0: nothing took it. */
  readonly subscriberCount: number;
  /** The number of subscribers whose delivery was refused. */
  readonly quarantinedCount: number;
}

export function isEventName(name: unknown): name is string {
  return typeof name === "string" && /^[A-Za-z0-9][\w.:/-]{0,127}$/.test(name);
}

/** Every event gets an id, which makes its call safe to repeat. @throws BatonError invalid_argument */
export function encodeEvent(
  name: string,
  payload: unknown,
  options: EmitOptions,
): {
  readonly id: string;
  readonly payload: string;
  readonly tags: string[] | undefined;
  readonly retentionMs: number | undefined;
} {
  checkOptionNames(options, ["id", "tags", "retention", "retentionMs"]);
  const { id = newId(), tags: _tags, ...retention } = options;
  const { retentionMs } = readEnqueueOptions(retention);
  const { max } = JOB_OPTIONS.idempotencyKey;
  if (!isEventName(name))
    refuse(`an event's name must be 1 to 128 letters, digits or _ - . : /, got ${shown(name)}`);
  if (typeof id !== "string" || id === "" || id.length > max)
    refuse(`option id must be a text of 1 to ${max} characters, got ${shown(id)}`);
  return {
    id,
    payload: jsonText("payload", payload ?? null),
    tags: eventTags(options),
    retentionMs,
  };
}

/** The server checks their number and lengths. @throws BatonError invalid_argument */
export function eventTags({ tags }: { readonly tags?: unknown }): string[] | undefined {
  if (tags === undefined) return undefined;
  if (!Array.isArray(tags) || !tags.every((tag) => typeof tag === "string"))
    refuse(`option tags must be a list of texts, got ${shown(tags)}`);
  return tags.length === 0 ? undefined : [...tags];
}

/** Clears `isDuplicate` if the SDK has generated the id, because the earlier event can then only come from a retry of this call. */
export function asEmitted(answer: EmittedAppEvent, { id }: EmitOptions): EmittedAppEvent {
  return { ...answer, isDuplicate: answer.isDuplicate && id !== undefined };
}
