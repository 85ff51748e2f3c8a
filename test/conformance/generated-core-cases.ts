/** Generates core cases: the jobs of one run under crashes, stops, repairs and deployments, with the commands of the TypeScript core. */
import { hash } from "node:crypto";

import { isFinal, STOP } from "../../packages/sdk/src/functions/core/fold-record.ts";
import type { StepRecord } from "../../packages/sdk/src/gen/baton/v1/function.ts";
import { planCompensations } from "../../packages/sdk/src/portable/plan-compensations.ts";
import { Machine, type Case, type Entry } from "./core-machine.ts";

const JOBS = 4;
const STEPS = [
  ...["a", "b", "c", "d unawaited", "pay undo", "hold undo idempotent", "unlock cleanup"],
  ...["nap sleep", "signal:x signal", "ok approval", "job task undo", "child workflow"],
];
const DEPLOYMENTS: readonly Partial<Case>[] = [
  { isCodeChanged: true },
  { removed: ["a", "nap", "signal:x"] },
  { removed: ["p*", "ok"] },
  { renamed: { a: "b" } },
];

/** Its choices depend only on its seed, so unchanged code reacts alike in each replay. */
class Dice {
  readonly #seed: string;
  #count = 0;

  constructor(seed: string) {
    this.#seed = seed;
  }

  below(bound: number): number {
    return hash("sha1", `${this.#seed} ${(this.#count += 1)}`, "buffer").readUInt32BE() % bound;
  }

  oneOf<Item>(items: readonly Item[]): Item | undefined {
    return items[this.below(items.length)];
  }
}

export function* casesOf(seed: string): Generator<Case> {
  const dice = new Dice(seed);
  let history: string[] = [];
  for (let job = 0; job < JOBS; job += 1) {
    const deployment = dice.below(3) === 0 ? dice.oneOf(DEPLOYMENTS) : undefined;
    const one: Case = { name: `${seed}, job ${job}`, history, ...deployment, script: [] };
    const machine = play(one, seed, dice);
    yield one;
    history = machine.records.map(lineOf);
    if (dice.below(3) === 0) history.push(...repair(machine, dice));
  }
}

/** Fills the script of a case. */
function play(one: Case, code: string, dice: Dice): Machine {
  const machine = new Machine(one);
  for (let turns = 3 + dice.below(40); turns > 0; turns -= 1) {
    const expect = [...machine.commands()];
    const last = expect.at(-1) ?? "";
    one.script.push({ expect });
    if (last === "pause" || last.startsWith("end")) break;
    const edit = (one.isCodeChanged ?? one.removed) && dice.below(5) === 0 ? "edited" : "";
    const entries =
      last === "plan"
        ? [planOf(machine)]
        : last === "wait"
          ? happenings(machine, dice)
          : reaction(machine, last, new Dice(`${code} ${last} ${edit}`));
    for (const entry of entries) {
      machine.apply(entry);
      one.script.push(entry);
    }
  }
  return machine;
}

function* reaction({ replay, lifecycle }: Machine, command: string, dice: Dice): Generator<Entry> {
  const loser = dice.oneOf([...replay.open.values()].filter(({ isCleanUp }) => !isCleanUp));
  if (dice.below(6) === 0 && loser) yield { race: `first ${loser.name}` };
  if (dice.below(3) === 0 && command.startsWith("reject")) yield { unhandled: command.slice(7) };
  for (
    let count = command === "start" ? 2 : (dice.oneOf([0, 0, 1, 1, 2]) ?? 0);
    count > 0;
    count -= 1
  )
    yield { create: dice.oneOf(STEPS) ?? "" };
  // Only JavaScript can await something that is no step.
  if (dice.below(10) === 0 || lifecycle.awaitsOther)
    yield { end: dice.oneOf(["returned", "continued", "error", "bug", "stop"] as const) ?? "bug" };
}

function* happenings({ replay: { history }, scheduler }: Machine, dice: Dice): Generator<Entry> {
  for (let count = 1 + dice.below(2); count > 0; count -= 1) {
    const state = dice.below(4) === 0 ? "failed" : "succeeded";
    const open = [...history.steps.values()].filter((step) => !isFinal(step));
    const skipped = dice.below(15) === 0 && dice.oneOf(open);
    const entry = dice.oneOf<Entry>([
      ...[...scheduler.running].map(({ name }) => ({
        attempted: dice.below(8) === 0 ? name : `${name} ${state}`,
      })),
      ...open
        .filter((step) => step.state === "waiting")
        .map((step) => ({ records: [lineOf({ ...step, state })] })),
    ]);
    if (dice.below(20) === 0) yield { records: [`${STOP} stop succeeded`] };
    else if (skipped) yield { records: [lineOf({ ...skipped, state: "skipped" })] };
    else if (entry) yield entry;
  }
}

function planOf({ replay: { history } }: Machine): Entry {
  const plan = planCompensations(history.steps, { isKept: false });
  return { planned: plan.map(({ step, isRecovery }) => (isRecovery ? `recover ${step}` : step)) };
}

/** Discards the steps from some record on, but for a few that it keeps. */
function repair({ replay, records }: Machine, dice: Dice): string[] {
  const from = dice.below(records.length + 1);
  return [...replay.history.steps.values()]
    .filter(
      ({ name, number }) =>
        !name.includes(" ") && (name.startsWith("(") || (number > from && dice.below(6) > 0)),
    )
    .map(({ name, kind, after, state }) => {
      const place = records[after - 1]?.name ?? "(start)";
      const hasEffect = state === "succeeded" && kind === "step";
      return `${name} ${kind} reset ${hasEffect ? `doubt target=${place}` : "target="}`;
    });
}

function lineOf({
  name,
  kind,
  state,
  after,
  isUndoable,
  isIdempotent,
  isInDoubt,
  target,
}: StepRecord): string {
  const flags = [isUndoable && "undo", isIdempotent && "idempotent", isInDoubt && "doubt"];
  const words = [name.replaceAll(" ", "_"), kind, state, `after=${after}`, `target=${target}`];
  return [...words, ...flags.filter(Boolean)].join(" ");
}
