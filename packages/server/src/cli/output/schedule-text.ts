/** Schedules and ticks for people. */
import type { PlannedTick, Schedule, SchedulePreview, Tick } from "@baton/sdk";

import { sheetText, tableText, type Column } from "./table.ts";
import type { Style } from "./terminal.ts";
import { agoText } from "./time-text.ts";

/** Example: `Mon 2026-03-30 09:00:00 +01:00`. */
export function zonedText(instant: Date, timeZone: string): string {
  const parts = new Intl.DateTimeFormat("en-US", {
    timeZone,
    weekday: "short",
    year: "numeric",
    month: "2-digit",
    day: "2-digit",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
    hourCycle: "h23",
    timeZoneName: "longOffset",
  }).formatToParts(instant);
  const part = (type: string): string => parts.find((one) => one.type === type)?.value ?? "";
  const offset = part("timeZoneName").replace("GMT", "") || "+00:00";
  return (
    `${part("weekday")} ${part("year")}-${part("month")}-${part("day")} ` +
    `${part("hour")}:${part("minute")}:${part("second")} ${offset}`
  );
}

function stateOf({ pause, failureCount, runningCount, nextAt }: Schedule): [string, Style] {
  if (pause !== undefined) return ["paused", "yellow"];
  if (failureCount > 0) return [failureCount === 1 ? "failed" : `failed ${failureCount}×`, "red"];
  if (runningCount > 0) return ["running", "cyan"];
  return nextAt === undefined ? ["ended", "dim"] : ["on", "green"];
}

const SCHEDULE_COLUMNS: readonly Column<Schedule>[] = [
  { head: "SCHEDULE", cell: ({ name }) => name },
  {
    head: "STATE",
    cell: (schedule) => stateOf(schedule)[0],
    style: (schedule) => stateOf(schedule)[1],
  },
  { head: "NEXT", cell: ({ nextAt }) => agoText(nextAt) },
  { head: "LAST", cell: ({ lastAt }) => agoText(lastAt) },
  { head: "TASK", cell: ({ job }) => job.task },
  { head: "WHEN", cell: ({ summary }) => summary, isElastic: true },
];

export function schedulesText(schedules: readonly Schedule[]): string {
  return tableText(SCHEDULE_COLUMNS, schedules);
}

/** Everything about one schedule. */
export function scheduleText(schedule: Schedule): string {
  const { pause, source, job, policy, rule } = schedule;
  const zone = rule.timeZone ?? "UTC";
  const at = (instant: Date | undefined): string | undefined =>
    instant && `${zonedText(instant, zone)}  (${agoText(instant)})`;
  return sheetText([
    ["schedule", schedule.name],
    ["state", stateOf(schedule)[0]],
    ["when", schedule.summary],
    ["description", schedule.description],
    ["task", job.task],
    ["queue", job.queue],
    ["input", job.input === null ? undefined : JSON.stringify(job.input)],
    ["policy", Object.keys(policy).length === 0 ? undefined : JSON.stringify(policy)],
    ["next", at(schedule.nextAt)],
    ["last", at(schedule.lastAt)],
    ["last success", at(schedule.lastSuccessAt)],
    ["paused", pause && `by ${pause.by}, ${agoText(pause.at)}`],
    ["reason", pause?.reason],
    ["until", at(pause?.until)],
    ["source", source && `${source.name} ${source.version}`.trim()],
    ...schedule.warnings.map((warning) => ["warning", warning] as const),
  ]);
}

const TICK_STYLES: Readonly<Record<string, Style>> = {
  fired: "green",
  skipped: "yellow",
  buffered: "cyan",
};

export function ticksText(ticks: readonly Tick[], timeZone: string): string {
  const columns: readonly Column<Tick>[] = [
    { head: "TICK", cell: ({ nominalAt }) => zonedText(nominalAt, timeZone) },
    {
      head: "OUTCOME",
      cell: ({ outcome }) => outcome,
      style: ({ outcome }) => TICK_STYLES[outcome],
    },
    {
      head: "COUNT",
      cell: ({ count, isCountExact }) => `${count}${isCountExact ? "" : "+"}`,
      align: "right",
    },
    { head: "CAUSE", cell: ({ cause }) => cause.replace("_", " ") },
    { head: "JOB", cell: ({ jobId }) => jobId ?? "" },
    { head: "STATE", cell: ({ jobState }) => jobState ?? "" },
    { head: "REASON", cell: ({ reason }) => reason ?? "", isElastic: true },
  ];
  return tableText(columns, ticks);
}

const CLOCK_CHANGES: Readonly<Record<string, string>> = {
  moved: "clocks skip this time",
  first_of_two: "the first of two",
  second_of_two: "the second of two",
};

/** What a clock change did to a tick, for people. */
function clockChangeText({ clockChange }: PlannedTick): string {
  if (clockChange === undefined) return "";
  const { kind, localTime } = clockChange;
  return `${localTime.replace("T", " ")}: ${CLOCK_CHANGES[kind] ?? kind}`;
}

export function plannedTicksText(
  ticks: readonly (PlannedTick & { readonly change?: string })[],
  timeZone: string,
): string {
  const columns: Column<PlannedTick & { readonly change?: string }>[] = [
    { head: "TICK", cell: ({ nominalAt }) => zonedText(nominalAt, timeZone) },
    { head: "DUE", cell: ({ dueAt }) => agoText(dueAt) },
  ];
  if (ticks.some(({ clockChange }) => clockChange !== undefined)) {
    columns.push({ head: "CLOCK CHANGE", cell: clockChangeText, style: () => "yellow" });
  }
  if (ticks.some(({ change }) => change !== undefined)) {
    columns.unshift({
      head: "CHANGE",
      cell: ({ change = "" }) => change,
      style: ({ change }) => (change === "added" ? "green" : change === "removed" ? "red" : "dim"),
    });
  }
  return tableText(columns, ticks);
}

export function previewText(preview: SchedulePreview, timeZone: string): string {
  const zone = timeZone === preview.timeZone ? "" : ` (${preview.timeZone})`;
  const left = preview.skippedTimes.map(
    ({ localTime }) => `${localTime.replace("T", " ")}${zone} is left out: clocks skip it.`,
  );
  return [preview.summary, "", plannedTicksText(preview.ticks, timeZone), ...left].join("\n");
}
