/** `on`, `cancelOn` and `signalOn`. Their shape is checked here, and their expressions by the server. */
import { BatonError } from "../base/errors.ts";
import { shown } from "../base/shown.ts";
import { isEventName } from "./emit.ts";
import { isStartOption, type StartOptions } from "./start-options.ts";

/** Its filter and its templates can name `payload`, `event.id` and `event.name`. */
export interface StartOn extends StartOptions {
  /**
   * Only for a task. If true, a full limit treats the event's job as its `whenFull` says, and so may drop it. If false, the job waits.
   *
   * @default false
   */
  readonly applyWhenFull?: boolean | undefined;
  readonly event: string;
  /** A condition, such as `payload.total > 100`. */
  readonly filter?: string | undefined;
  /** A template, such as `{ to: "${payload.email}" }`. @default the payload */
  readonly input?: unknown;
}

/** Reaches the unfinished runs whose key equals the event's. */
export interface CancelOn extends Pick<StartOn, "event" | "filter"> {
  /** Template of the event's key, such as `${payload.orderId}`. */
  readonly key: string;
  /** Template of the run's key, such as `${input.id}`. */
  readonly runKey: string;
}

export interface SignalOn extends CancelOn {
  /** The name under which the run gets the payload. */
  readonly signal: string;
}

export interface EventSettings {
  /** App events that start it. See docs/app-events.md. */
  readonly on?: string | StartOn | readonly (string | StartOn)[] | undefined;
  /** App events that cancel its runs. */
  readonly cancelOn?: CancelOn | readonly CancelOn[] | undefined;
  /** App events that signal its runs. */
  readonly signalOn?: SignalOn | readonly SignalOn[] | undefined;
}

/** What a task or workflow declares. */
export interface Declared {
  /** For errors, such as `task "mail" (/app/mail.ts:12)`. */
  readonly subject: string;
  readonly starts: readonly StartOn[];
  /** Fields of a workflow's definition. */
  readonly rules: {
    readonly cancelOn?: readonly CancelOn[];
    readonly signalOn?: readonly SignalOn[];
  };
}

const KEYS = { key: "${payload.orderId}", runKey: "${input.id}" };
const FORMS = {
  on: {
    example: { event: "order.placed", filter: "payload.total > 0", input: "${payload}" },
    required: ["event"],
  },
  cancelOn: {
    example: { event: "order.cancelled", ...KEYS },
    required: ["event", "key", "runKey"],
  },
  signalOn: {
    example: { event: "order.paid", ...KEYS, signal: "paid" },
    required: ["event", "key", "runKey", "signal"],
  },
};

/** Call it while the user's code defines the target. @returns undefined if it declares nothing @throws BatonError invalid_argument */
export function readDeclared(
  kind: "task" | "workflow",
  settings: EventSettings & { readonly name: string },
): Declared | undefined {
  const { name, on, cancelOn, signalOn } = settings;
  if (!["undefined", "string", "object"].includes(typeof on)) {
    const problem = `on of ${kind} ${shown(name)} must name an event; write it like on: "order.placed"`;
    throw new BatonError("invalid_argument", problem, { option: "on" });
  }
  if ((on ?? cancelOn ?? signalOn) === undefined) return undefined;
  const subject = `${kind} ${shown(name)}${callSite()}`;
  const read = <Entry>(
    option: keyof EventSettings,
    entries: readonly Entry[],
  ): readonly Entry[] => {
    for (const entry of entries) {
      const problem =
        kind === "task" && option !== "on"
          ? "is only for runs, so define it with durable()"
          : problemOf(kind, option, entry);
      if (problem !== undefined) throw badDeclaration(subject, option, `${option} ${problem}`);
    }
    return entries;
  };
  const cancels = read("cancelOn", [cancelOn ?? []].flat());
  const signals = read("signalOn", [signalOn ?? []].flat());
  return {
    subject,
    starts: read(
      "on",
      [on ?? []].flat().map((one) => (typeof one === "string" ? { event: one } : one)),
    ),
    rules: {
      ...(cancels.length > 0 && { cancelOn: cancels }),
      ...(signals.length > 0 && { signalOn: signals }),
    },
  };
}

export function badDeclaration(
  subject: string,
  option: keyof EventSettings,
  problem: string,
): BatonError {
  const fields = Object.entries(FORMS[option].example).map(
    ([name, value]) => `${name}: "${value}"`,
  );
  return new BatonError(
    "invalid_argument",
    `${subject}: ${problem}\nWrite it like this: ${option}: { ${fields.join(", ")} }`,
    { option },
  );
}

function problemOf(
  kind: "task" | "workflow",
  option: keyof EventSettings,
  entry: unknown,
): string | undefined {
  if (typeof entry !== "object" || entry === null) return `must be an object, got ${shown(entry)}`;
  const { example, required } = FORMS[option];
  for (const field of [...Object.keys(entry), ...required]) {
    const value: unknown = Reflect.get(entry, field);
    if (value === undefined && !required.includes(field)) continue;
    if (option === "on" && isStartOption(kind, field)) continue;
    if (field !== "filter" && !Object.hasOwn(example, field)) return `has no field "${field}"`;
    if (field === "event" && !isEventName(value))
      return `needs the name of an event, without wildcards, got ${shown(value)}`;
    if (field === "input" ? typeof value === "function" : typeof value !== "string")
      return `needs ${field} as ${field === "input" ? "a template" : "text"}, got ${shown(value)}`;
  }
  return undefined;
}

/** ` (file:line)` of the first caller outside the SDK. Empty in a bundle. */
function callSite(): string {
  const frames = (new Error("here").stack ?? "").matchAll(
    /^\s*at (?:.*? \()?(?:file:\/\/)?(.+:\d+):\d+\)?$/gm,
  );
  const [own = "", ...callers] = Array.from(frames, ([, place = ""]) => place);
  const root = own.replace(/app-events[/\\]declarations\..*/, "");
  const caller = root === own ? undefined : callers.find((place) => !place.startsWith(root));
  return caller === undefined ? "" : ` (${caller})`;
}
