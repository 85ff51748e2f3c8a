/** Checks what the `setup` of a plugin returns, so that a misspelt part is not silently ignored. */
import { BatonError } from "../base/errors.ts";
import { checkOptionNames } from "../base/option-names.ts";
import { isStandardSchema } from "../base/schema.ts";
import { shown } from "../base/shown.ts";
import { isTask } from "../jobs/task.ts";
import { checkMiddleware } from "../middleware/middleware.ts";
import type {
  ChannelKind,
  EventListener,
  EventQueue,
  EventSource,
  Extensions,
  RuleKind,
} from "./extensions.ts";
import { declaredKeys } from "./read-fields.ts";

/** Names appear in metric labels, logs and stored definitions. */
export const PART_NAME = /^[a-z][a-z\d_-]{0,62}$/i;
export const PART_NAME_RULE = "1 to 63 letters, digits, dashes or underscores, a letter first";

type Check = (value: unknown, path: string) => void;
type Checks<Part> = Readonly<Record<keyof Part, Check>>;

function must(expected: string, isValid: (value: unknown) => boolean): Check {
  return (value, path) => {
    if (isValid(value)) return;
    throw new BatonError("invalid_argument", `${path} must be ${expected}, got ${shown(value)}`);
  };
}

const isObject = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !Array.isArray(value);
const optional =
  (check: Check): Check =>
  (value, path) =>
    value === undefined ? undefined : check(value, path);
const listOf = (items: string, isItem: (item: unknown) => boolean): Check =>
  optional(must(`an array of ${items}`, (value) => Array.isArray(value) && value.every(isItem)));
const aFunction = must("a function", (value) => typeof value === "function");
const aSchema = must("a Standard Schema (zod 4, valibot, arktype …)", isStandardSchema);
const texts = listOf("strings", (item) => typeof item === "string");

function object(checks: Readonly<Record<string, Check>>): Check {
  return (value, path) => {
    if (!isObject(value)) return must("an object", isObject)(value, path);
    checkOptionNames(value, Object.keys(checks));
    for (const [name, check] of Object.entries(checks)) check(value[name], `${path}.${name}`);
  };
}

function byName(...checks: readonly Check[]): Check {
  return optional((value, path) => {
    if (!isObject(value))
      return must("an object with a member for each name", isObject)(value, path);
    for (const [name, part] of Object.entries(value)) {
      must(PART_NAME_RULE, () => PART_NAME.test(name))(name, `a name in ${path}`);
      for (const check of checks) check(part, `${path}.${name}`);
    }
  });
}

const LISTENER: Checks<EventListener> = {
  events: texts,
  handle: optional(aFunction),
  handleMany: optional(aFunction),
  maxAttempts: optional(
    must(
      "a positive integer or Infinity",
      (n) => typeof n === "number" && n >= 1 && Math.floor(n) === n,
    ),
  ),
  cursor: optional(must("a string", (value) => typeof value === "string")),
};

const EXTENSIONS: Checks<Extensions> = {
  tasks: listOf("tasks made by task()", isTask),
  middleware: () => undefined,
  channels: byName(
    object({ fields: aSchema, secretFields: texts, send: aFunction } satisfies Checks<ChannelKind>),
  ),
  sources: byName(object({ poll: aFunction } satisfies Checks<EventSource>)),
  listeners: byName(
    object(LISTENER),
    must(
      "a listener with either handle or handleMany",
      (one) => isObject(one) && (one["handle"] === undefined) !== (one["handleMany"] === undefined),
    ),
  ),
  eventQueues: byName(
    object({ publish: aFunction, consume: optional(aFunction) } satisfies Checks<EventQueue>),
  ),
  rules: byName(object({ options: aSchema, next: aFunction } satisfies Checks<RuleKind>)),
  beforeTick: optional(aFunction),
  afterTick: optional(aFunction),
  close: optional(aFunction),
};

/** @throws BatonError invalid_argument that names the part */
export function checkExtensions(extensions: Extensions): void {
  object(EXTENSIONS)(extensions, "setup()");
  checkMiddleware(extensions.middleware ?? []);
  for (const [name, { fields, secretFields = [] }] of Object.entries(extensions.channels ?? {})) {
    // A misspelt name in `secretFields` would leave the real secret visible.
    const known = declaredKeys(fields) ?? secretFields;
    const check = must(`one of its fields (${known.join(", ")})`, (one) =>
      known.some((key) => key === one),
    );
    for (const field of secretFields) check(field, `each of setup().channels.${name}.secretFields`);
  }
}
