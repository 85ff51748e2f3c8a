/** Checks rules that come from outside, and tells every problem at once. */
import { MONTHS_END } from "../../base/time/days.ts";
import { TICK_INTERVAL_MS_MIN } from "../../base/limits.ts";
import { problemAt, type SpecProblem } from "../../base/names.ts";
import { mustBe, readShape } from "../../base/shape/read-shape.ts";
import { fields, needsOneOf, refuseAt } from "../../base/shape/shapes.ts";
import { zoneWarning } from "../../base/time/time-zone.ts";
import { nearestName } from "../../base/nearest-name.ts";
import { compileRule, type CompiledRule } from "./compile-rule.ts";
import { daysOfLine } from "./cron-search.ts";
import { NO_KINDS, orRuleFailure, type CustomKinds } from "./custom-ticks.ts";
import { parseCron, splitZone, type CronLine } from "./parse-cron.ts";
import { storedInstant, zoneProblems } from "./read-times.ts";
import { RULE_FIELDS, type Calendar, type CronDialect, type ScheduleRule } from "./rule.ts";

export type CheckedRule =
  | { readonly kind: "rule"; readonly rule: ScheduleRule }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

export interface RuleBounds {
  /** All that a rule may name. */
  readonly calendars?: readonly Calendar[];
  readonly kinds?: CustomKinds;
  /** Least time between two ticks. */
  readonly tickIntervalMsMin?: number;
  /** The rule that this one replaces. */
  readonly stored?: ScheduleRule | undefined;
}

const FORMS = ["cron", "every", "at", "custom"] as const;

const Rule = fields(RULE_FIELDS, (rule, context) => {
  const forms = FORMS.filter((name) => name in rule);
  const problem = `must have one of cron, every, at and custom, got ${forms.join(" and ") || "none"}`;
  if (forms.length > 1) refuseAt(context, [], problem);
  else needsOneOf(FORMS, problem)(rule, context);
});

const CUSTOM_OPTIONS_CHARACTERS_MAX = 16_384;
/** Ticks that are looked at for the least time between two of them: a day of minutes. */
const SAMPLE_TICKS = 1_500;
/** Each is a call of a plugin. */
const CUSTOM_SAMPLE_TICKS = 100;
/** A Monday in a leap year. */
const SAMPLE_START_MS = Date.UTC(2024, 0, 1);

/** The rule in a JSON value, without fields that are null; or everything that is wrong with it. */
export function checkRule(value: unknown, bounds: RuleBounds = {}): CheckedRule {
  const { calendars = [], kinds = NO_KINDS, tickIntervalMsMin = TICK_INTERVAL_MS_MIN } = bounds;
  const { readable, problems: ofShape } = readShape(Rule, value, { path: "rule" });
  const { cron = [], dialect = "standard", timeZone } = readable;
  const keptZones = zonesOf(bounds.stored);
  const ofZone = zoneProblems("rule.timeZone", timeZone, keptZones);
  const problems = [
    ...ofShape,
    ...ofZone,
    ...cron.flatMap((text, at) => cronProblems(`rule.cron[${at}]`, text, { dialect, keptZones })),
    ...customProblems(readable, kinds),
    ...calendarProblems(readable, calendars),
  ];
  const rule = mapInstants(readable, (field, text) => {
    const stored = storedInstant(`rule.${field}`, text, ofZone.length === 0 ? timeZone : undefined);
    if (typeof stored === "string") return stored;
    problems.push(stored);
    return text;
  });
  if (problems.length > 0) return { kind: "problems", problems };
  const compiled = compileRule(rule, calendars, "", kinds);
  const found = orRuleFailure(() => problemOfWhole(rule, compiled, tickIntervalMsMin));
  if (found === undefined) return { kind: "rule", rule };
  const problem =
    found instanceof Error ? problemAt("rule.custom", `cannot be used. ${found.message}`) : found;
  return { kind: "problems", problems: [problem] };
}

/** What to say of the abbreviations among the time zones of a valid rule. */
export function zoneWarnings(rule: ScheduleRule): readonly SpecProblem[] {
  return zonesOf(rule).flatMap((zone) => zoneWarning(zone) ?? []);
}

function zonesOf(rule: ScheduleRule | undefined): readonly string[] {
  const zones = [rule?.timeZone, ...(rule?.cron ?? []).map((line) => splitZone(line).timeZone)];
  return zones.filter((zone) => zone !== undefined);
}

function mapInstants(
  rule: ScheduleRule,
  map: (field: string, text: string) => string,
): ScheduleRule {
  const { every, at, startAt, endAt } = rule;
  return {
    ...rule,
    ...(every?.anchorAt !== undefined && {
      every: { ...every, anchorAt: map("every.anchorAt", every.anchorAt) },
    }),
    ...(at !== undefined && { at: at.map((text, index) => map(`at[${index}]`, text)) }),
    ...(startAt !== undefined && { startAt: map("startAt", startAt) }),
    ...(endAt !== undefined && { endAt: map("endAt", endAt) }),
  };
}

/** What can be wrong with fields that are right one by one. */
function problemOfWhole(
  rule: ScheduleRule,
  compiled: CompiledRule,
  tickIntervalMsMin: number,
): SpecProblem | undefined {
  const { cron, at, startAt, endAt, tickCount } = rule;
  if (startAt !== undefined && endAt !== undefined && Date.parse(endAt) <= Date.parse(startAt)) {
    return problemAt("rule.endAt", `must be after rule.startAt (${startAt}), got ${endAt}`);
  }
  if (tickCount !== undefined && startAt === undefined) {
    return problemAt(
      "rule.startAt",
      "must be given with rule.tickCount, which counts from it, got nothing",
    );
  }
  if (cron === undefined && rule.calendars?.isMovedToNextDay === true) {
    return problemAt(
      "rule.calendars.isMovedToNextDay",
      "must be false without rule.cron, got true",
    );
  }
  const field = `rule.${FORMS.find((form) => rule[form] !== undefined)}`;
  if (compiled.next(0) === undefined) {
    return problemAt(
      field,
      "must tick at least once within the rule's bounds and calendars, got no tick",
    );
  }
  const fromMs = at === undefined && startAt === undefined ? SAMPLE_START_MS : 0;
  let beforeMs = -Infinity;
  const sampleCount = rule.custom === undefined ? SAMPLE_TICKS : CUSTOM_SAMPLE_TICKS;
  for (const { nominalMs } of compiled.between(fromMs, Infinity, sampleCount)) {
    if (nominalMs - beforeMs < tickIntervalMsMin) {
      const instants = [beforeMs, nominalMs].map((ms) => new Date(ms).toISOString()).join(" and ");
      return problemAt(
        field,
        `must leave at least ${tickIntervalMsMin} ms between two ticks, got ${nominalMs - beforeMs} ms between ${instants}`,
      );
    }
    beforeMs = nominalMs;
  }
  return undefined;
}

function cronProblems(
  field: string,
  text: string,
  { dialect, keptZones }: { readonly dialect: CronDialect; readonly keptZones: readonly string[] },
): readonly SpecProblem[] {
  const { line, timeZone } = splitZone(text);
  const ofZone = zoneProblems(field, timeZone, keptZones);
  if (ofZone.length > 0) return ofZone;
  const parsed = parseCron(line, dialect);
  if (parsed.kind === "problems") return parsed.problems.map((one) => problemAt(field, one));
  if (hasDay(parsed.line)) return [];
  const day = showDay(parsed.line);
  return [problemAt(field, `must name a day that exists, got ${day}, which never occurs`)];
}

function hasDay(line: CronLine): boolean {
  for (let month = 0; month < MONTHS_END; month += 1) {
    if (daysOfLine(line, month) !== 0) return true;
  }
  return false;
}

const MONTH_NAMES =
  "January February March April May June July August September October November December".split(
    " ",
  );

/** Example: `30 February`. Only the first of several: none exists. */
function showDay({ monthDays, months }: CronLine): string {
  const month = MONTH_NAMES[31 - Math.clz32(months & -months)];
  return monthDays === 0
    ? `a day in ${month}`
    : `${32 - Math.clz32(monthDays & -monthDays)} ${month}`;
}

function customProblems({ custom }: ScheduleRule, kinds: CustomKinds): readonly SpecProblem[] {
  const { kind, options } = custom ?? {};
  if (kind === undefined) return [];
  const added = kinds.get(kind);
  if (added === undefined) {
    const known = [...kinds.keys()].join(", ") || "it has none";
    const expected = `a kind that a plugin of the server adds (${known})`;
    return [problemAt("rule.custom.kind", mustBe(expected, kind))];
  }
  const text = JSON.stringify(options ?? {});
  // PostgreSQL compares rules as jsonb, which has neither NUL nor lone surrogates.
  if (
    text.length > CUSTOM_OPTIONS_CHARACTERS_MAX ||
    /(?<!\\)(?:\\\\)*\\u(?:0000|d[89a-f])/.test(text)
  ) {
    const expected = `at most ${CUSTOM_OPTIONS_CHARACTERS_MAX} characters of JSON without NUL and lone surrogates`;
    return [problemAt("rule.custom.options", mustBe(expected, options))];
  }
  return added.problemsOf(JSON.parse(text), "rule.custom.options");
}

function calendarProblems(rule: ScheduleRule, known: readonly Calendar[]): readonly SpecProblem[] {
  const names = known.map(({ name }) => name);
  return (["leaveOut", "keep"] as const).flatMap((list) =>
    (rule.calendars?.[list] ?? []).flatMap((name, index) => {
      if (names.includes(name)) return [];
      const nearest = nearestName(name, names);
      const hint = nearest === undefined ? "" : ` (did you mean ${nearest}?)`;
      const problem = mustBe(`the name of a calendar${hint}`, name);
      return problemAt(`rule.calendars.${list}[${index}]`, problem);
    }),
  );
}
