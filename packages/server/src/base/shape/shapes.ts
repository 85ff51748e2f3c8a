/**
 * The zod schemas that definitions are made of. They read values as people write them: null for absent, `timeout: 5m` for
 * `timeoutMs`, and any letter case in closed sets. Their messages continue the name of the field.
 *
 * Objects and lists blank the members that they refuse, so that the rest can still be checked. `z.int()` and `abort: true` would
 * prevent that: use `integer`, `textThat` and `passing` inside of them. A value that only fails `.refine()` is kept.
 */
import { readDuration, withMilliseconds } from "@baton/sdk/time";
import { z } from "zod";

import { isJsonObject, rounded } from "../json/exact-json.ts";
import { memberNamed } from "../json/typed-values.ts";
import { DESCRIPTION_CHARACTERS_MAX } from "../limits.ts";
import { checkName, type SpecProblem } from "../names.ts";
import { rangeText } from "../option-text.ts";
import { ALWAYS, isEmptyList, mustBe } from "./read-shape.ts";

/** The most issues that one object or list reports. zod passes them on as arguments, so too many would overflow the stack. */
const ISSUES_MAX = 1_000;

/** Lets a refinement run after the issues of members. */
const IF_OBJECT = { when: ({ value }: z.core.ParsePayload): boolean => isJsonObject(value) };

export const text = z.string(expecting("text"));
export const flag = z.boolean(expecting("true or false"));
export const anything = z.unknown();
export const anyObject = record(anything);
export const plainName = nameBy(checkName);

/** A name with rules of its own. */
export function nameBy(check: typeof checkName): z.ZodString {
  return z.string(expecting("a name")).check(passing(check));
}

export const duration = textThat(
  "a duration such as 15m",
  (one) => readDuration(one) !== undefined,
);
export const descriptionText = text.check(
  refusing(({ length }) =>
    length > DESCRIPTION_CHARACTERS_MAX
      ? `must be at most ${DESCRIPTION_CHARACTERS_MAX} characters, got ${length}`
      : undefined,
  ),
);

/** The message of a schema for values of another type. */
export function expecting(
  expected: string,
  wording = mustBe,
): { readonly error: (issue: { readonly input?: unknown }) => string } {
  return { error: ({ input }) => wording(expected, input) };
}

/** A check that refuses the values for which there is a message. */
function refusing<Value>(messageOf: (value: Value) => string | undefined): z.core.CheckFn<Value> {
  return ({ value, issues }) => {
    const message = messageOf(value);
    if (message !== undefined) issues.push({ code: "custom", message, input: value });
  };
}

/** The same from a check such as `checkName`. */
export function passing<Value>(
  check: (field: string, value: Value) => SpecProblem | undefined,
): z.core.CheckFn<Value> {
  return refusing((value) => check("", value)?.message.trimStart());
}

/** Text that passes a test. @param expected continues "must be" */
export function textThat(
  expected: string,
  isValid: (value: string) => boolean,
  wording = mustBe,
): z.ZodString {
  return z
    .string(expecting(expected, wording))
    .check(refusing((value) => (isValid(value) ? undefined : wording(expected, value))));
}

/** A whole number in any spelling, such as `1e3`. Both bounds are allowed. */
export function integer(
  minimum: number,
  maximum: number,
  expected = rangeText({ min: minimum, max: maximum }),
): z.ZodType<number> {
  const inRange = refusing((value: number) =>
    Number.isInteger(value) && value >= minimum && value <= maximum
      ? undefined
      : mustBe(expected, value),
  );
  return z
    .preprocess(rounded, z.number(expecting(expected)).check(inRange))
    .meta({ type: "integer", minimum, maximum });
}

/** A member of a closed set. */
export function oneOf<const Member extends string>(members: readonly Member[]): z.ZodType<Member> {
  return z.preprocess(
    (value) => memberNamed(members, value) ?? value,
    z.literal(members, expecting(`one of ${members.join(", ")}`)),
  );
}

/** A list of any length. */
export function anyList<Item>(item: z.ZodType<Item>): z.ZodArray<z.ZodType<Item>> {
  return z.array(item, expecting("a list")).superRefine(blanking(), ALWAYS);
}

/** A list that is not empty. The items of one that is too long are not read. */
export function list<Item>(item: z.ZodType<Item>, countMax: number): z.ZodType<readonly Item[]> {
  const wrongCount = (count: number): string => `must have 1 to ${countMax} entries, got ${count}`;
  return z.preprocess(
    (value, context) => {
      if (Array.isArray(value) && value.length > countMax)
        context.addIssue(wrongCount(value.length));
      return value;
    },
    anyList(item)
      .refine(({ length }) => length > 0, { error: wrongCount(0), params: { isEmptyList: true } })
      .meta({ maxItems: countMax }),
  );
}

/** An object with any keys. @param options `blank`: stands for a member that is refused */
export function record<Member>(
  member: z.ZodType<Member>,
  { expected = "an object", blank }: { readonly expected?: string; readonly blank?: Member } = {},
): z.ZodType<Readonly<Record<string, Member>>> {
  // zod drops the key __proto__, which JSON allows. It is read under a longer name.
  const escape = (key: string): string => (key.startsWith("__proto__") ? `${key}_` : key);
  const restore = (key: string): string => (key.startsWith("__proto__") ? key.slice(0, -1) : key);
  return z.preprocess(
    (value) => (isJsonObject(value) ? withKeys(value, escape) : rounded(value)),
    z
      .record(z.string(), member, expecting(expected))
      .superRefine(blanking(blank), ALWAYS)
      .superRefine((value, context) => {
        context.value = withKeys(value, restore);
        for (const { path = [] } of context.issues) path[0] = restore(String(path[0]));
      }, IF_OBJECT),
  );
}

/** What `fields` reads. */
export type FieldsOf<Shape extends z.ZodRawShape> = Readonly<z.output<z.ZodObject<Shape>>>;

/** Checks fields together. One that was refused is `in` the value, but undefined. */
export type FieldRule<Value = object> = (value: Value, context: z.RefinementCtx) => void;

/**
 * An object with these fields and no others. They are returned in the order of the shape, which must therefore stay: stored
 * definitions are compared as text. Null is absent, except in a field that is `.nullable()`.
 */
export function fields<Shape extends z.ZodRawShape>(
  shape: Shape,
  rule: FieldRule<Partial<FieldsOf<Shape>>> = () => {},
): z.ZodType<FieldsOf<Shape>> {
  const names = Object.keys(shape);
  const isAbsent = (name: string, value: unknown): boolean =>
    (value === undefined || (value === null && !isNullable(shape[name]))) && names.includes(name);
  const tidy = (value: unknown): unknown => {
    if (!isJsonObject(value)) return rounded(value);
    // Durations that cannot be read stay as unknown fields, which `readShape` explains.
    const unread: [string, unknown][] = [];
    const read = withMilliseconds(value, names, ({ field }) => unread.push([field, value[field]]));
    const given = Object.entries(read).filter(([name, member]) => !isAbsent(name, member));
    return Object.fromEntries([...given, ...unread]);
  };
  const object = z.strictObject(shape, {
    error: ({ code, input }) => (code === "invalid_type" ? mustBe("an object", input) : undefined),
  });
  return z.preprocess(tidy, object.superRefine(blanking(), ALWAYS).superRefine(rule, IF_OBJECT));
}

/** The same fields, of which each may be absent. */
export function optional<Shape extends z.ZodRawShape>(
  shape: Shape,
): { readonly [Name in keyof Shape]: z.ZodOptional<Shape[Name]> } {
  return z.object(shape).partial().shape;
}

/** Requires at least one of some fields. A misspelling of one is reported in place of the message. */
export function needsOneOf(names: readonly string[], message: string): FieldRule {
  return (value, context) => {
    if (!names.some((name) => name in value))
      context.addIssue({ code: "custom", message, params: { missing: names } });
  };
}

/** Refuses items that have the name of an earlier one. @param field the name of the list */
export function uniqueNames(field: string): FieldRule<readonly { readonly name?: string }[]> {
  return (items, context) => {
    const indexes = new Map<string, number>();
    items.forEach(({ name }, index) => {
      if (name === undefined) return;
      const first = indexes.get(name);
      if (first === undefined) indexes.set(name, index);
      else refuseAt(context, [index, "name"], `is that of ${field}[${first}], too`);
    });
  };
}

/** Adds the problem of a field from a rule of the object or list around it. */
export function refuseAt(context: z.RefinementCtx, path: PropertyKey[], message: string): void {
  context.addIssue({ code: "custom", path, message });
}

/** Replaces refused members with `blank`, and marks their issues as `continue`, so that zod still runs later refinements. */
function blanking(blank?: unknown): FieldRule {
  return (value, { issues }) => {
    for (const issue of issues) {
      const [key] = issue.path ?? [];
      if (key === undefined || issue.continue === true) continue;
      // A hole keeps the indexes of the other items, and `map` and `forEach` skip it.
      if (Array.isArray(value)) Reflect.deleteProperty(value, key);
      else Reflect.set(value, key, blank);
      Object.assign(issue, { continue: true });
    }
    if (issues.length <= ISSUES_MAX) return;
    // `readShape` may allow empty lists, so they must not displace other issues.
    issues.sort((a, b) => Number(isEmptyList(a)) - Number(isEmptyList(b)));
    issues.length = ISSUES_MAX;
  };
}

function isNullable(field: unknown): boolean {
  return field instanceof z.ZodOptional && field.unwrap() instanceof z.ZodNullable;
}

function withKeys<Member>(
  value: Readonly<Record<string, Member>>,
  keyOf: (key: string) => string,
): Record<string, Member> {
  return Object.fromEntries(Object.entries(value).map(([key, member]) => [keyOf(key), member]));
}
