/** Runs of workflows for people. */
import type {
  Run,
  RunLogLine,
  RunState,
  RunStep,
  RunSummary,
  StepDetails,
  StepState,
} from "@baton/sdk";
import { activityText } from "@baton/sdk/internal";

import { countText } from "../../base/count-text.ts";
import { hintText } from "./hint-text.ts";
import { ATTEMPT_COLUMNS } from "./job-text.ts";
import { logLineText } from "./log-line-text.ts";
import { unresolvedStepsText } from "./repair-text.ts";
import { stepLines } from "./step-graph.ts";
import { charactersLeft, stepLinesText } from "./step-lines-text.ts";
import { charactersOf, sheetText, tableText, type Column, type SheetRow } from "./table.ts";
import { paint, printable, type Style } from "./terminal.ts";
import { agoText, durationText } from "./time-text.ts";
import { namesCell } from "./workflow-graph.ts";

const STATE_STYLES: Readonly<Record<RunState, Style>> = {
  running: "cyan",
  succeeded: "green",
  failed: "red",
  cancelled: "yellow",
};

const MARKS: Readonly<Record<StepState, readonly [mark: string, style: Style]>> = {
  pending: ["○", "dim"],
  running: ["◐", "cyan"],
  succeeded: ["●", "green"],
  failed: ["✗", "red"],
  ignored: ["✗", "yellow"],
  skipped: ["◌", "dim"],
  blocked: ["◌", "dim"],
  cancelled: ["✗", "yellow"],
};

/** Of several steps on one line, the state that needs attention first. */
const BY_ATTENTION: readonly StepState[] = [
  "failed",
  "running",
  "cancelled",
  "ignored",
  "pending",
  "blocked",
  "succeeded",
  "skipped",
];

const RUN_COLUMNS: readonly Column<RunSummary>[] = [
  { head: "RUN", cell: ({ id }) => id },
  { head: "WORKFLOW", cell: workflowText },
  { head: "PINNED TO", cell: ({ pinnedVersion }) => pinnedVersion ?? "" },
  { head: "STATE", cell: runStateText, style: ({ state }) => STATE_STYLES[state] },
  {
    head: "UNRESOLVED",
    cell: ({ unresolvedCount }) => String(unresolvedCount || ""),
    style: () => "red",
  },
  { head: "STARTED", cell: ({ startedAt }) => agoText(startedAt) },
  { head: "TOOK", cell: tookText, align: "right" },
  { head: "ID OF YOURS", cell: ({ correlationId }) => correlationId ?? "" },
  { head: "ERROR", cell: ({ error }) => error?.message ?? "", style: () => "red", isElastic: true },
];

export function runsText(runs: readonly RunSummary[]): string {
  const columns = RUN_COLUMNS.filter(
    ({ head, cell }) =>
      !["PINNED TO", "UNRESOLVED", "ID OF YOURS", "ERROR"].includes(head) ||
      runs.some((run) => cell(run) !== ""),
  );
  return tableText(columns, runs);
}

export function runLogLineText({ step, branch, ...line }: RunLogLine): string {
  const place = branch === undefined ? step : `${step}[${branch}]`;
  return `${paint("cyan", printable(place))}  ${logLineText(line)}`;
}

/** A run with its graph and a timeline. */
export function runText(run: Run, namespace: string, now = new Date()): string {
  const { pause, error, output } = run;
  const sheet = sheetText([
    ["run", run.id],
    ["workflow", workflowText(run)],
    ["code versions", printable(run.codeVersions.join(", ")) || undefined],
    ["pinned to", run.pinnedVersion && printable(run.pinnedVersion)],
    ["state", runStateText(run), STATE_STYLES[run.state]],
    ["started", agoText(run.startedAt, now)],
    [
      "delayed until",
      run.startsAt && `${run.startsAt.toISOString()}, ${agoText(run.startsAt, now)}`,
    ],
    ["took", run.finishedAt && tookText(run)],
    [
      "paused",
      pause &&
        `by ${pause.by}, ${agoText(pause.at, now)}${pause.reason ? `: ${pause.reason}` : ""}`,
    ],
    ...generationRows(run, namespace),
    ["parent run", run.parentId],
    ["correlation id", run.correlationId],
    ["tags", run.tags.length === 0 ? undefined : run.tags.join(", ")],
    ["input", run.input === null ? undefined : shortJson(run.input)],
    ["output", output === undefined || output === null ? undefined : shortJson(output)],
    ["error", error?.message, "red"],
    ...run.warnings.map((text): SheetRow => ["warning", printable(text), "yellow"]),
    ...run.steps.map((step) => decisionRow(step, now)),
    ...run.steps.map(approversRow),
    ...waitRows(run.steps),
  ]);
  const unresolved = run.unresolvedCount === 0 ? [] : [unresolvedStepsText(run, namespace)];
  return [sheet, ...stackText(run), ...unresolved, runGraphText(run, now)].join("\n\n");
}

function generationRows(
  { id, generation, oldestGeneration = generation, currentGeneration }: Run,
  namespace: string,
): readonly SheetRow[] {
  const previous = {
    name: "runs status",
    operands: [id],
    flags: { generation: String(generation - 1) },
  };
  const hint = `back to generation ${oldestGeneration}: ${hintText(previous, { namespace })}`;
  return [
    currentGeneration === undefined
      ? ["generation", generation === 1 ? undefined : String(generation)]
      : [
          "generation",
          `${generation} of ${currentGeneration}; the run has gone on since`,
          "yellow",
        ],
    ["earlier", oldestGeneration < generation ? hint : undefined],
  ];
}

/** @param open the same step in its run, if it has not ended */
export function stepText(step: StepDetails, open?: RunStep): string {
  const { name, state, error, attempts, output } = step;
  const columns = ATTEMPT_COLUMNS.filter(({ cell }) => attempts.some((one) => cell(one) !== ""));
  return [
    sheetText([
      ["step", name],
      ["state", open ? stateText(open) : state, MARKS[state][1]],
      ["waits for", open?.waitsFor && printable(open.waitsFor)],
      ["error", error && `${error.code}: ${error.message}`, "red"],
    ]),
    ...stackText(step),
    ...(attempts.length === 0 ? [] : [tableText(columns, attempts)]),
    ...(output === undefined ? [] : [printableLines(JSON.stringify(output, undefined, 2))]),
  ].join("\n\n");
}

function stackText({ error }: Pick<Run, "error">): readonly string[] {
  return error?.stack === undefined ? [] : [printableLines(error.stack)];
}

function printableLines(text: string): string {
  return text
    .split("\n")
    .map((line) => printable(line))
    .join("\n");
}

/** The steps of a run as a graph, with states and a timeline. */
function runGraphText({ steps, startedAt, finishedAt }: Run, now: Date): string {
  const numberOf = new Map(steps.map(({ name }, number) => [name, number]));
  const lines = stepLines(
    steps.map(({ needs, block, isFinally, compensates, kind, task }) => ({
      needs: needs.flatMap((need) => numberOf.get(need) ?? []),
      block: block === undefined ? undefined : numberOf.get(block),
      isFinally,
      isCompensation: compensates !== undefined,
      kind: `${kind} ${task}`,
    })),
  );
  const texts = new Map(
    lines.map((line) => {
      const own = line.steps.flatMap((step) => steps[step] ?? []);
      const state = BY_ATTENTION.find((one) => own.some((step) => step.state === one)) ?? "pending";
      const cells = [namesCell(own, line.depth)[0], statesText(own), tookOf(own, now)];
      return [line, { own, state, texts: cells }] as const;
    }),
  );
  const widths = [0, 1, 2].map((at) =>
    Math.max(8, ...[...texts.values()].map((one) => charactersOf(one.texts[at] ?? ""))),
  );
  const width = Math.max(10, Math.min(BAR_CHARACTERS_MAX, charactersLeft(lines, widths) - 1));
  const end = finishedAt ?? now;
  const took = durationText(end.getTime() - startedAt.getTime());
  const scale = `0${took.padStart(width - 1)}`;
  return stepLinesText(["STEP", "STATE", "TOOK", scale], lines, (line) => {
    const {
      own = [],
      state = "pending",
      texts: [name = "", states = "", time = ""] = [],
    } = texts.get(line) ?? {};
    const [mark, style] = MARKS[state];
    const bar = barText(own, { from: startedAt.getTime(), to: end.getTime(), width });
    return { mark: [mark, style], cells: [[name], [states, style], [time, "dim"], [bar, style]] };
  });
}

const BAR_CHARACTERS_MAX = 50;

/** When steps ran, in half characters. */
function barText(
  steps: readonly RunStep[],
  { from, to, width }: { readonly from: number; readonly to: number; readonly width: number },
): string {
  const started = steps.flatMap((step) => step.startedAt?.getTime() ?? []);
  if (started.length === 0) return "";
  const ended = steps.flatMap((step) =>
    step.startedAt === undefined ? [] : (step.finishedAt?.getTime() ?? to),
  );
  const half = (at: number): number =>
    Math.round(((at - from) / Math.max(1, to - from)) * 2 * width);
  const first = Math.min(half(Math.min(...started)), 2 * width - 1);
  const last = Math.max(half(Math.max(...ended)), first + 1);
  let bar = " ".repeat(Math.floor(first / 2));
  for (let at = Math.floor(first / 2); 2 * at < last; at += 1) {
    const [left, right] = [2 * at >= first, 2 * at + 1 < last];
    bar += left && right ? "━" : left ? "╸" : "╺";
  }
  return bar;
}

/** Examples: `running`, `9,120 of 10,000, 3 failed`, `4 succeeded, 1 failed`. */
function statesText(steps: readonly RunStep[]): string {
  const [first] = steps;
  if (first === undefined) return "";
  if (steps.length > 1) {
    const counts = Map.groupBy(steps, stateText);
    return [...counts].map(([state, those]) => `${those.length} ${state}`).join(", ");
  }
  const { state, branches, iteration } = first;
  if (branches !== undefined && branches.count > 0) {
    const done = branches.started - branches.running;
    const failed =
      branches.failed === 0 ? "" : `, ${branches.failed.toLocaleString("en-US")} failed`;
    const of = `${done.toLocaleString("en-US")} of ${branches.count.toLocaleString("en-US")}`;
    return `${state === "running" ? "" : `${state}, `}${of}${failed}`;
  }
  if (state === "running" && iteration !== undefined) return `running, iteration ${iteration}`;
  return stateText(first);
}

function stateText({ state, kind, waitsFor }: RunStep): string {
  const isWait = kind === "wait" || kind === "approval" || waitsFor !== undefined;
  return state === "running" && isWait ? "waiting" : state;
}

/** One for each limit or run that steps wait for. */
function waitRows(steps: readonly RunStep[]): readonly SheetRow[] {
  return [...Map.groupBy(steps, ({ waitsFor }) => waitsFor)].map(([what, those]) => {
    const who = those.length === 1 ? those[0]?.name : countText(those.length, "step");
    return ["waiting", what && printable(`${who}: for ${what}`)];
  });
}

function decisionRow({ name, decision }: RunStep, now: Date): SheetRow {
  if (decision === undefined) return ["", undefined];
  const { isApproved, by, at, comment } = decision;
  const text = `${name} by ${by}, ${agoText(at ?? now, now)}${comment === "" ? "" : `: ${comment}`}`;
  return [isApproved ? "approved" : "rejected", printable(text)];
}

function approversRow({ name, state, approvers }: RunStep): SheetRow {
  if (state !== "running" || approvers === undefined) return ["", undefined];
  const all = [...approvers.names, ...approvers.roles.map((role) => `role ${role}`)];
  return ["approvers", printable(`${name}: ${all.join(", ")}`)];
}

function tookOf(steps: readonly RunStep[], now: Date): string {
  const started = steps.flatMap(({ startedAt }) => startedAt?.getTime() ?? []);
  if (started.length === 0) return "";
  const ended = steps.map(({ finishedAt = now }) => finishedAt.getTime());
  return durationText(Math.max(...ended) - Math.min(...started));
}

function workflowText({ workflow, workflowVersion }: RunSummary): string {
  return workflowVersion === undefined ? workflow : `${workflow} v${workflowVersion}`;
}

export function runStateText({ state, activity, pause, isWaiting, limitKey }: RunSummary): string {
  if (state !== "running") return state;
  if (activity === "stopping") return activity;
  if (isWaiting) return `waits for the other runs of ${limitKey}`;
  if (pause !== undefined) return "paused";
  return activityText({ state, activity });
}

function tookText({ startedAt, finishedAt = new Date() }: RunSummary): string {
  return durationText(finishedAt.getTime() - startedAt.getTime());
}

function shortJson(value: unknown): string {
  const text = JSON.stringify(value);
  return text.length <= 200
    ? text
    : `${text.slice(0, 190)}… (${countText(text.length, "character")})`;
}
