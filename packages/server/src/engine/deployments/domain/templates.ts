/**
 * Compares the input templates of subscriptions and schedules between versions.
 *
 * A template makes a job's input from an event or a tick. A handler understands only the inputs that the templates of its own code make. So
 * a job stores a mapping, which names its template, and `fitOf` decides whether a worker can take the input as it is. A run that a
 * subscription or schedule has started stores a mapping too: see {@link RunMapping}.
 */
import { hashText } from "../../../base/hash-text.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { contentOf } from "../../../base/json/fingerprints.ts";

/** The template of a subscription that states none. */
export const WHOLE_PAYLOAD = '"${payload}"';
/** 132 bits. Each job of a template stores them. */
const HASH_CHARACTERS = 22;

export const TRIGGER_KINDS = ["subscription", "schedule"] as const;

/**
 * Records which template has made an input, and from what. An input from an operator's template has no mapping, and is never made again.
 */
export interface Mapping {
  readonly kind: (typeof TRIGGER_KINDS)[number];
  /** The name of the event or of the schedule. */
  readonly name: string;
  /** The hash of the template. */
  readonly hash: string;
  /** The event's `uuid`, or the tick's values as JSON. */
  readonly from: string;
}

/**
 * The mapping of a run. A restart or `continueAsNew` replaces the run's input, and leaves the mapping
 * in place. So the mapping counts only while the input has `inputHash`. Otherwise the new input would be overwritten with one from the old
 * event.
 */
export interface RunMapping extends Mapping {
  readonly inputHash: string;
}

export interface Template extends Pick<Mapping, "name" | "hash"> {
  /** JSON. */
  readonly text: string;
}

export type Templates = Partial<Record<Mapping["kind"], readonly Template[]>>;

/**
 * Whether a worker can take an input.
 *
 * - `fits`: it can take the input as it is.
 * - a template: the input must be made again with this template of the worker.
 * - `lacking`: it has no suitable template, so the job must wait for another worker.
 */
export type Fit = "fits" | Template | "lacking";

export function templateHash(text: string = WHOLE_PAYLOAD): string {
  return hashText(contentOf(text)).slice(0, HASH_CHARACTERS);
}

const WHOLE_HASH = templateHash();

/** Reads the template of a subscription or schedule. @param definition null if it was refused @returns one template or none */
export function templatesIn(definition: unknown): readonly Template[] {
  if (!isJsonObject(definition)) return [];
  const { event, name = event, job } = definition;
  const { input: text = WHOLE_PAYLOAD } = isJsonObject(job) ? job : definition;
  return typeof name === "string" && typeof text === "string"
    ? [{ name, text, hash: templateHash(text) }]
    : [];
}

/** @param definitions JSON */
export function storedTemplates(definitions: readonly string[]): readonly Template[] {
  return definitions.flatMap((text) => templatesIn(readJson(text)));
}

/** Decides whether a worker can take the input of a mapping. @param own the worker's templates of that kind for the job's task */
export function fitOf({ kind, name, hash }: Omit<Mapping, "from">, own: readonly Template[]): Fit {
  const namesake = own.find((one) => one.name === name);
  if (namesake !== undefined) return namesake.hash === hash ? "fits" : namesake;
  // A schedule stays active after it has left the code, and need not be declared by the worker that runs its task. So a worker that lacks
  // the schedule takes the input. `isScheduleReplaced` finds the exception.
  if (kind === "schedule") return "fits";
  // The worker does not subscribe to this event. It still understands the input if it has an equal template for another event, or if it has
  // no subscriptions and the input is the event's whole payload.
  const isEqual = own.length === 0 ? hash === WHOLE_HASH : own.some((one) => one.hash === hash);
  return isEqual ? "fits" : "lacking";
}

/**
 * Whether the worker has another schedule with another template in place of the one that has made an input, as after a rename.
 *
 * If so, this worker does not get the job, because its handler would read the wrong fields. The job waits with `template_mismatch` for a
 * worker that fits, and the check of a deployment warns of that. If not, `fitOf` alone decides.
 *
 * @param known the schedules of that task in each stored manifest
 */
export function isScheduleReplaced(
  { name, hash }: Pick<Mapping, "name" | "hash">,
  own: readonly Template[],
  known: readonly (readonly Template[])[],
): boolean {
  if (own.some((one) => one.name === name || one.hash === hash)) return false;
  // These schedules were declared together with the one that has made the input, so they are not its replacements.
  const beside = known
    .filter((all) => all.some((one) => one.name === name && one.hash === hash))
    .flat();
  // Only a schedule that is new in the worker's code can be a replacement. If no stored manifest has the input's schedule, none is known to
  // be new. Without these tests, a schedule that was merely removed, or is declared elsewhere, would leave its jobs waiting for no reason.
  return beside.length > 0 && own.some((one) => !beside.some((other) => other.name === one.name));
}

export function runMapping(mapping: Mapping | undefined, input: string): RunMapping | undefined {
  return mapping && { ...mapping, inputHash: hashText(input) };
}

/** Returns the mapping of a run, unless the run's input has been replaced since. @param input the run's present input */
export function currentMapping(stored: RunMapping | undefined, input: string): Mapping | undefined {
  if (stored === undefined) return undefined;
  const { inputHash, ...mapping } = stored;
  return inputHash === hashText(input) ? mapping : undefined;
}
