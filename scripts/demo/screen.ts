/** What the demo says while it runs: a line for each thing that happens. */
import { forTerminal, paint, printable } from "../../packages/server/src/cli/output/terminal.ts";
import { clockText, durationText } from "../../packages/server/src/cli/output/time-text.ts";
import type { Act } from "./act.ts";

export interface Row {
  readonly tell: (text: string) => void;
  readonly tellProgress: (done: number, total: number) => void;
  readonly end: (isGood: boolean, came: string, tookMs: number) => void;
}

const NAME_CHARACTERS = 17;
/** Progress is told in so many steps. */
const PROGRESS_LINES = 5;

export function greet(): void {
  // A reader that has seen enough must not end the demo before it has cleaned up.
  process.stdout.on("error", () => undefined);
  say(
    `\n  ${paint("bold", "Baton demo")}  ${paint("dim", "a throw-away server, one worker, real work")}\n`,
  );
}

export function say(line: string): void {
  process.stdout.write(`${forTerminal(line)}\n`);
}

/** Tells of a step of the start. */
export async function step<Value>(what: string, work: () => Promise<Value>): Promise<Value> {
  const startedAtMs = performance.now();
  say(`  starting ${what}`);
  const value = await work();
  say(`  started ${what} in ${durationText(performance.now() - startedAtMs)}`);
  return value;
}

/** What an act tells of itself. */
export function rowOf(act: Act): Row {
  let told = "";
  let toldStep = 0;
  const tell = (text: string): void => {
    if (text === told) return;
    told = text;
    say(`  ${clockText(new Date())}  ${act.name.padEnd(NAME_CHARACTERS)} ${printable(text)}`);
  };
  return {
    tell,
    tellProgress: (done, total) => {
      const reached = Math.floor((PROGRESS_LINES * done) / total);
      if (reached === toldStep) return;
      toldStep = reached;
      tell(`${Math.round((100 * done) / total)} %`);
    },
    end: (isGood, came, tookMs) => tell(`${isGood ? "✔" : "✘"} ${came} (${durationText(tookMs)})`),
  };
}
