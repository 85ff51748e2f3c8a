/** The input templates of subscriptions and schedules. A handler understands only the inputs that those of its own code make. */
import { hashText } from "../../../base/hash-text.ts";
import { isJsonObject, readJson } from "../../../base/json/exact-json.ts";
import { contentOf } from "../../../base/json/fingerprints.ts";

/** The template of a subscription that states none. */
export const WHOLE_PAYLOAD = '"${payload}"';
/** 132 bits. Each job of a template stores them. */
const HASH_CHARACTERS = 22;

export const TRIGGER_KINDS = ["subscription", "schedule"] as const;

/** How a template of some code has made an input. Those of operators leave none. */
export interface Mapping {
  readonly kind: (typeof TRIGGER_KINDS)[number];
  /** Of the event or schedule. */
  readonly name: string;
  /** Of the template. */
  readonly hash: string;
  /** The event's `uuid`, or the tick's values as JSON. */
  readonly from: string;
}

/** Restarts and `continueAsNew` replace the input, also on servers that know no mappings. So it counts only for this one. */
export interface RunMapping extends Mapping {
  readonly inputHash: string;
}

export interface Template extends Pick<Mapping, "name" | "hash"> {
  /** JSON. */
  readonly text: string;
}

export type Templates = Partial<Record<Mapping["kind"], readonly Template[]>>;

/** What a worker needs for an input: nothing, or its own template. `unknown`: it has not said yet. */
export type Fit = "fits" | Template | "lacking" | "unknown";

export function templateHash(text: string = WHOLE_PAYLOAD): string {
  return hashText(contentOf(text)).slice(0, HASH_CHARACTERS);
}

const WHOLE_HASH = templateHash();

/** @param definition of a subscription or a schedule; null if it was refused @returns one or none */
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

/** @param own those of its kind that the worker has for the job's task */
export function fitOf({ kind, name, hash }: Omit<Mapping, "from">, own: readonly Template[]): Fit {
  const namesake = own.find((one) => one.name === name);
  if (namesake !== undefined) return namesake.hash === hash ? "fits" : namesake;
  // A schedule outlives its declaration, and need not be in the worker that runs its task.
  if (kind === "schedule") return "fits";
  const isEqual = own.length === 0 ? hash === WHOLE_HASH : own.some((one) => one.hash === hash);
  return isEqual ? "fits" : "lacking";
}

/**
 * Whether the worker has another schedule with another template in place of the one that has made an input, as after a rename.
 *
 * @param known the schedules of that task in each stored manifest
 */
export function isScheduleReplaced(
  { name, hash }: Pick<Mapping, "name" | "hash">,
  own: readonly Template[],
  known: readonly (readonly Template[])[],
): boolean {
  if (own.some((one) => one.name === name || one.hash === hash)) return false;
  const beside = known
    .filter((all) => all.some((one) => one.name === name && one.hash === hash))
    .flat();
  return beside.length > 0 && own.some((one) => !beside.some((other) => other.name === one.name));
}

/** As {@link fitOf} for a released SDK, whose calls do not say which worker has made them. @param calls those that it can have made */
export function fitAmong(mapping: Mapping, calls: readonly (readonly Template[])[]): Fit {
  const fits = calls.map((own) => fitOf(mapping, own));
  if (fits.includes("fits")) return "fits";
  const hashes = new Set(fits.map((fit) => (typeof fit === "string" ? fit : fit.hash)));
  return hashes.size > 1 ? "lacking" : (fits[0] ?? fitOf(mapping, []));
}

export function runMapping(mapping: Mapping | undefined, input: string): RunMapping | undefined {
  return mapping && { ...mapping, inputHash: hashText(input) };
}

/** @param input that the run has now */
export function currentMapping(stored: RunMapping | undefined, input: string): Mapping | undefined {
  if (stored === undefined) return undefined;
  const { inputHash, ...mapping } = stored;
  return inputHash === hashText(input) ? mapping : undefined;
}
