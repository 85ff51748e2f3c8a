/** Long work, on standard error: a bar on a terminal, a line now and then elsewhere. */
import cliProgress from "cli-progress";

import { note, redrawNote } from "./output.ts";
import { forTerminal, paint } from "./terminal.ts";

export interface Progress {
  /** @param done of the total, or so far when there is none */
  update(done: number, more?: ProgressDetails): void;
  /** Ends the bar. Must be called. */
  end(): void;
}

/** What may change while it goes on. */
export interface ProgressDetails {
  readonly total: number;
  /** Behind the numbers. */
  readonly remark: string;
}

export interface ProgressOptions {
  /** Example: `submitting` */
  readonly label: string;
  /** Example: `jobs` */
  readonly unit: string;
  /** Absent: nobody knows how much it will be. */
  readonly total?: number | undefined;
}

const LINE_EVERY_MS = 5_000;
const REDRAW_MS = 100;

/** Begins to show the progress of something. */
export function openProgress(options: ProgressOptions): Progress {
  if (!process.stderr.isTTY) return lineProgress(options);
  return options.total === undefined ? countProgress(options) : barProgress(options, options.total);
}

function barProgress({ label, unit }: ProgressOptions, total: number): Progress {
  const startedAtMs = performance.now();
  const bar = new cliProgress.SingleBar({
    stream: process.stderr,
    format: forTerminal(
      `${label} ${paint("cyan", "{bar}", process.stderr)} {percentage} %  {value}/{total} ${unit}  {rate}{remark}`,
    ),
    barCompleteChar: "█",
    barIncompleteChar: "░",
    barsize: 30,
    // Cursor and wrapping stay as they are: a process that is killed could not put them back.
    hideCursor: null,
    linewrap: null,
    gracefulExit: false,
  });
  bar.start(total, 0, { rate: "", remark: "" });
  let doneBefore: number | undefined;
  return {
    update: (done, more) => {
      // What was done before the first look says nothing about the speed.
      doneBefore ??= more === undefined ? 0 : done;
      if (more !== undefined) bar.setTotal(more.total);
      const rate = rateText(done - doneBefore, startedAtMs, unit);
      bar.update(done, { rate, remark: more === undefined ? "" : `  ${more.remark}` });
    },
    end: () => bar.stop(),
  };
}

function countProgress({ label, unit }: ProgressOptions): Progress {
  const startedAtMs = performance.now();
  let drawnAtMs = 0;
  return {
    update: (done) => {
      if (performance.now() - drawnAtMs < REDRAW_MS) return;
      drawnAtMs = performance.now();
      redrawNote(`${label} ${done} ${unit}  ${rateText(done, startedAtMs, unit)}`);
    },
    end: () => redrawNote(""),
  };
}

function lineProgress({ label, unit, total }: ProgressOptions): Progress {
  const startedAtMs = performance.now();
  let toldAtMs = startedAtMs;
  return {
    update: (done, more) => {
      if (performance.now() - toldAtMs < LINE_EVERY_MS) return;
      toldAtMs = performance.now();
      const all = more?.total ?? total;
      const of = all === undefined ? "" : ` of ${all}`;
      const rest = more?.remark ?? rateText(done, startedAtMs, unit);
      note(`${label}: ${done}${of} ${unit}, ${rest}`);
    },
    end: () => undefined,
  };
}

function rateText(done: number, startedAtMs: number, unit: string): string {
  const seconds = (performance.now() - startedAtMs) / 1_000;
  return seconds < 0.5 ? "" : `${Math.round(done / seconds).toLocaleString("en-US")} ${unit}/s`;
}
