/** Checks rules, policies and calendars that come from outside, and tells every problem at once. */
import { isDate, MONTHS_END } from "../../base/time/days.ts";
import {
  FieldReader,
  readBoolean,
  readInteger,
  readMember,
  readName,
  readText,
  withoutUndefined,
} from "../../base/field-reader.ts";
import {
  CALENDAR_DATES_MAX,
  CATCH_UP_WINDOW_MS_MAX,
  CRON_LINES_MAX,
  NOTIFY_NAMES_MAX,
  SCHEDULE_CALENDARS_MAX,
  SCHEDULE_INSTANTS_MAX,
  SCHEDULE_SPREAD_MS_MAX,
  SCHEDULE_TICKS_MAX,
  TICK_FAILURES_MAX,
  TICK_INTERVAL_MS_MAX,
  TICK_INTERVAL_MS_MIN,
} from "../../base/limits.ts";
import { checkName, type SpecProblem } from "../../base/names.ts";
import { zoneWarning } from "../../base/time/time-zone.ts";
import { nearestName } from "../../base/nearest-name.ts";
import { compileRule, type CompiledRule } from "./compile-rule.ts";
import { daysOfLine } from "./cron-search.ts";
import { NO_KINDS, orRuleFailure, type CustomKinds } from "./custom-ticks.ts";
import { CATCH_UPS, OVERLAPS, type SchedulePolicy } from "./decide-ticks.ts";
import { parseCron, splitZone, type CronLine } from "./parse-cron.ts";
import { instantReader, zoneReader, type ReadTime } from "./read-times.ts";
import {
  CRON_DIALECTS,
  DOUBLED_TIMES,
  SKIPPED_TIMES,
  WEEKDAYS,
  type Calendar,
  type CronDialect,
  type ScheduleRule,
} from "./rule.ts";

export type CheckedRule =
  | { readonly kind: "rule"; readonly rule: ScheduleRule }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

export type CheckedCalendar =
  | { readonly kind: "calendar"; readonly calendar: Calendar }
  | { readonly kind: "problems"; readonly problems: readonly SpecProblem[] };

export type CheckedPolicy =
  | { readonly kind: "policy"; readonly policy: SchedulePolicy }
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

const RULE_FIELDS = [
  "cron",
  "dialect",
  "every",
  "at",
  "custom",
  "timeZone",
  "clockChange",
  "calendars",
  "startAt",
  "endAt",
  "tickCount",
  "spreadMs",
] as const satisfies readonly (keyof ScheduleRule)[];

const FORMS = ["cron", "every", "at", "custom"] as const;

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
  const reader = new FieldReader(value, "rule", RULE_FIELDS);
  const { problems } = reader;
  const forms = FORMS.filter((name) => reader.has(name));
  if (problems.length === 0 && forms.length !== 1) {
    reader.note(
      "rule",
      `must have one of cron, every, at and custom, got ${forms.join(" and ") || "none"}`,
    );
  }
  const dialect = reader.field("dialect", readMember(CRON_DIALECTS));
  const readZone = zoneReader(zonesOf(bounds.stored));
  const timeZone = reader.field("timeZone", readZone);
  const readInstant = instantReader(timeZone);
  const rule: ScheduleRule = {
    cron: reader.list("cron", CRON_LINES_MAX, (_, text, field) =>
      readCron(reader, text, field, { dialect: dialect ?? "standard", readZone }),
    ),
    dialect,
    every: reader.field("every", (_, every, field) =>
      readEvery(every, field, problems, { tickIntervalMsMin, readInstant }),
    ),
    at: reader.list("at", SCHEDULE_INSTANTS_MAX, readInstant),
    custom: reader.field("custom", (_, custom, field) =>
      readCustom(custom, field, problems, kinds),
    ),
    timeZone,
    clockChange: reader.field("clockChange", (_, policy, field) => {
      const fields = new FieldReader(policy, field, ["skipped", "doubled"], problems);
      return withoutUndefined({
        skipped: fields.field("skipped", readMember(SKIPPED_TIMES)),
        doubled: fields.field("doubled", readMember(DOUBLED_TIMES)),
      });
    }),
    calendars: reader.field("calendars", (_, named, field) =>
      readCalendars(named, field, problems, calendars),
    ),
    startAt: reader.field("startAt", readInstant),
    endAt: reader.field("endAt", readInstant),
    tickCount: reader.field("tickCount", readInteger(1, SCHEDULE_TICKS_MAX)),
    spreadMs: reader.field("spreadMs", readInteger(0, SCHEDULE_SPREAD_MS_MAX)),
  };
  if (problems.length === 0) {
    const compiled = compileRule(rule, calendars, "", kinds);
    const failure = orRuleFailure(() => checkWhole(reader, rule, compiled, tickIntervalMsMin));
    if (failure !== undefined) reader.note("rule.custom", `cannot be used. ${failure.message}`);
  }
  return problems.length > 0
    ? { kind: "problems", problems }
    : { kind: "rule", rule: withoutUndefined(rule) };
}

/** What to say of the abbreviations among the time zones of a valid rule. */
export function zoneWarnings(rule: ScheduleRule): readonly SpecProblem[] {
  return zonesOf(rule).flatMap((zone) => zoneWarning(zone) ?? []);
}

function zonesOf(rule: ScheduleRule | undefined): readonly string[] {
  const zones = [rule?.timeZone, ...(rule?.cron ?? []).map((line) => splitZone(line).timeZone)];
  return zones.filter((zone) => zone !== undefined);
}

/** The policy in a JSON value, without fields that are null; or everything that is wrong with it. */
export function checkPolicy(value: unknown): CheckedPolicy {
  const reader = new FieldReader(value, "policy", [
    "overlap",
    "catchUp",
    "catchUpWindowMs",
    "pauseAfterFailures",
    "notify",
  ]);
  const policy: SchedulePolicy = {
    overlap: reader.field("overlap", readMember(OVERLAPS)),
    catchUp: reader.field("catchUp", readMember(CATCH_UPS)),
    catchUpWindowMs: reader.field("catchUpWindowMs", readInteger(0, CATCH_UP_WINDOW_MS_MAX)),
    pauseAfterFailures: reader.field("pauseAfterFailures", readInteger(1, TICK_FAILURES_MAX)),
    notify: reader.list("notify", NOTIFY_NAMES_MAX, readName),
  };
  return reader.problems.length > 0
    ? { kind: "problems", problems: reader.problems }
    : { kind: "policy", policy: withoutUndefined(policy) };
}

const CALENDAR_FIELDS = [
  "name",
  "dates",
  "yearlyDates",
  "weekdays",
  "hours",
] as const satisfies readonly (keyof Calendar)[];

/** The calendar in a JSON value, or everything that is wrong with it. */
export function checkCalendar(value: unknown): CheckedCalendar {
  const reader = new FieldReader(value, "calendar", CALENDAR_FIELDS);
  const { problems } = reader;
  const name = reader.field("name", readText) ?? "";
  const badName = checkName("calendar.name", name);
  if (problems.length === 0 && badName !== undefined) problems.push(badName);
  const calendar: Calendar = {
    name,
    dates: reader.list("dates", CALENDAR_DATES_MAX, (_, date, field) =>
      typeof date === "string" && isDate(date)
        ? date
        : reader.refuse(field, "a date like 2026-12-25", date),
    ),
    yearlyDates: reader.list("yearlyDates", 366, (_, date, field) =>
      typeof date === "string" && isDate(`2024-${date}`)
        ? date
        : reader.refuse(field, "a month and day like 12-25", date),
    ),
    weekdays: reader.list("weekdays", 7, readMember(WEEKDAYS)),
    hours: reader.list("hours", 24, readInteger(0, 23)),
  };
  if (problems.length === 0 && CALENDAR_FIELDS.filter((field) => reader.has(field)).length < 2) {
    reader.note("calendar", "must have dates, yearlyDates, weekdays or hours, got none of them");
  }
  return problems.length > 0
    ? { kind: "problems", problems }
    : { kind: "calendar", calendar: withoutUndefined(calendar) };
}

/** What can be wrong with fields that are right one by one. */
function checkWhole(
  reader: FieldReader,
  rule: ScheduleRule,
  compiled: CompiledRule,
  tickIntervalMsMin: number,
): undefined {
  const { cron, at, startAt, endAt, tickCount } = rule;
  if (startAt !== undefined && endAt !== undefined && Date.parse(endAt) <= Date.parse(startAt)) {
    reader.note("rule.endAt", `must be after rule.startAt (${startAt}), got ${endAt}`);
    return;
  }
  if (tickCount !== undefined && startAt === undefined) {
    reader.note(
      "rule.startAt",
      "must be given with rule.tickCount, which counts from it, got nothing",
    );
    return;
  }
  if (cron === undefined && rule.calendars?.isMovedToNextDay === true) {
    reader.note("rule.calendars.isMovedToNextDay", "must be false without rule.cron, got true");
    return;
  }
  const field = `rule.${FORMS.find((form) => rule[form] !== undefined)}`;
  if (compiled.next(0) === undefined) {
    reader.note(
      field,
      "must tick at least once within the rule's bounds and calendars, got no tick",
    );
    return;
  }
  const fromMs = at === undefined && startAt === undefined ? SAMPLE_START_MS : 0;
  let beforeMs = -Infinity;
  const sampleCount = rule.custom === undefined ? SAMPLE_TICKS : CUSTOM_SAMPLE_TICKS;
  for (const { nominalMs } of compiled.between(fromMs, Infinity, sampleCount)) {
    if (nominalMs - beforeMs < tickIntervalMsMin) {
      const instants = [beforeMs, nominalMs].map((ms) => new Date(ms).toISOString()).join(" and ");
      reader.note(
        field,
        `must leave at least ${tickIntervalMsMin} ms between two ticks, got ${nominalMs - beforeMs} ms between ${instants}`,
      );
      return;
    }
    beforeMs = nominalMs;
  }
}

function readCron(
  reader: FieldReader,
  value: unknown,
  field: string,
  { dialect, readZone }: { readonly dialect: CronDialect; readonly readZone: ReadTime },
): string | undefined {
  const text = readText(reader, value, field);
  if (text === undefined) return undefined;
  const { line, timeZone } = splitZone(text);
  if (timeZone !== undefined && readZone(reader, timeZone, field) === undefined) return undefined;
  const parsed = parseCron(line, dialect);
  if (parsed.kind === "problems") {
    for (const problem of parsed.problems) reader.note(field, problem);
    return undefined;
  }
  if (!hasDay(parsed.line)) {
    return reader.note(
      field,
      `must name a day that exists, got ${showDay(parsed.line)}, which never occurs`,
    );
  }
  return text;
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

function readEvery(
  value: unknown,
  path: string,
  problems: SpecProblem[],
  {
    tickIntervalMsMin,
    readInstant,
  }: { readonly tickIntervalMsMin: number; readonly readInstant: ReadTime },
): ScheduleRule["every"] {
  const fields = new FieldReader(value, path, ["intervalMs", "anchorAt"], problems);
  const intervalMs = fields.field(
    "intervalMs",
    readInteger(tickIntervalMsMin, TICK_INTERVAL_MS_MAX),
  );
  const anchorAt = fields.field("anchorAt", readInstant);
  if (!fields.has("intervalMs")) fields.note(`${path}.intervalMs`, "must be given, got nothing");
  return intervalMs === undefined ? undefined : withoutUndefined({ intervalMs, anchorAt });
}

function readCustom(
  value: unknown,
  path: string,
  problems: SpecProblem[],
  kinds: CustomKinds,
): ScheduleRule["custom"] {
  const fields = new FieldReader(value, path, ["kind", "options"], problems);
  const kind = fields.field("kind", readText) ?? "";
  const options = fields.field("options", (_, given) => given);
  const added = kinds.get(kind);
  if (added === undefined) {
    const known = [...kinds.keys()].join(", ") || "it has none";
    return fields.refuse(
      `${path}.kind`,
      `a kind that a plugin of the server adds (${known})`,
      kind,
    );
  }
  const text = JSON.stringify(options ?? {});
  // PostgreSQL compares rules as jsonb, which has neither NUL nor lone surrogates.
  if (
    text.length > CUSTOM_OPTIONS_CHARACTERS_MAX ||
    /(?<!\\)(?:\\\\)*\\u(?:0000|d[89a-f])/.test(text)
  ) {
    const expected = `at most ${CUSTOM_OPTIONS_CHARACTERS_MAX} characters of JSON without NUL and lone surrogates`;
    return fields.refuse(`${path}.options`, expected, options);
  }
  problems.push(...added.problemsOf(JSON.parse(text), `${path}.options`));
  return withoutUndefined({ kind, options });
}

function readCalendars(
  value: unknown,
  path: string,
  problems: SpecProblem[],
  calendars: readonly Calendar[],
): ScheduleRule["calendars"] {
  const fields = new FieldReader(value, path, ["leaveOut", "keep", "isMovedToNextDay"], problems);
  const names = calendars.map(({ name }) => name);
  const readKnown = (reader: FieldReader, name: unknown, field: string): string | undefined => {
    if (typeof name === "string" && names.includes(name)) return name;
    const nearest = typeof name === "string" ? nearestName(name, names) : undefined;
    const hint = nearest === undefined ? "" : ` (did you mean ${nearest}?)`;
    return reader.refuse(field, `the name of a calendar${hint}`, name);
  };
  return withoutUndefined({
    leaveOut: fields.list("leaveOut", SCHEDULE_CALENDARS_MAX, readKnown),
    keep: fields.list("keep", SCHEDULE_CALENDARS_MAX, readKnown),
    isMovedToNextDay: fields.field("isMovedToNextDay", readBoolean),
  });
}
