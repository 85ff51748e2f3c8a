/** The past of a run is closed: finds code that departs from its history, and says how to mend that. */
import { baseOf, PATCH } from "./cursor.ts";
import type { Failure } from "./failure.ts";
import { isMarker } from "./fold-record.ts";
import type { RecordedStep } from "./history.ts";
import type { Replay } from "./replay.ts";
import { isAction, type Step } from "./step.ts";

/** The reason of a pause has at most 1,000 characters. */
const ROWS_MAX = 3;
const NAME_CHARACTERS_MAX = 40;

interface Place {
  /** The step whose end has made the code create this one. */
  readonly cause: string;
  readonly after: number;
}

export class ClosedPast {
  readonly #replay: Replay;
  /** The latest turn in which the code has created a recorded step. */
  #closedTurn = 0;
  #closing: string | undefined;
  /** Of steps after a repair. */
  readonly #places = new WeakMap<Step, Place>();
  /** Of the waits and values that are new since a repair, by name. What follows one of them stands in its place. */
  readonly #insertions = new Map<string, Place>();

  constructor(replay: Replay) {
    this.#replay = replay;
  }

  created(step: Step, cause: Place["cause"]): void {
    const { history } = this.#replay;
    const recorded = history.steps.get(step.name);
    if (recorded !== undefined && history.isCertain(recorded) && step.turn > this.#closedTurn)
      [this.#closedTurn, this.#closing] = [step.turn, step.name];
    if (history.resets.size === 0 || history.isBeforeRepair(recorded?.firstNumber ?? Infinity))
      return;
    const place = this.#insertions.get(cause) ?? { cause, after: step.after };
    this.#places.set(step, place);
    if (!isAction(step.spec.kind) && !history.resets.has(step.name))
      this.#insertions.set(step.name, place);
  }

  /**
   * Call it when no record is left to deliver.
   *
   * @param ending what the code has done in place of waiting @returns why the run must pause
   */
  departure(
    ending: Failure | "returned" | undefined,
    isCodeChanged: (discarded?: string) => boolean,
  ): string | undefined {
    const { cursor, history, unrecorded } = this.#replay;
    const isBehind = cursor.firstMissed !== undefined;
    const patch = isBehind ? undefined : cursor.ignoredPatch;
    if (patch !== undefined) return explainPatch(patch, cursor.isRemoved(patch));
    const oldest = this.#closedTurn > 0 ? unrecorded.values().next().value : undefined;
    const mayIntrude = history.resets.size > 0 || (oldest?.turn ?? Infinity) < this.#closedTurn;
    if (!isBehind && !mayIntrude) return undefined;
    const added = [...unrecorded].filter(
      ({ name, cancellation }) => cancellation === undefined && !history.resets.has(name),
    );
    if (isBehind) return explain([...cursor.missed()].slice(0, ROWS_MAX), added, ending);
    const early = added.find((step) => step.turn < this.#closedTurn && !this.#replaces(step));
    const closing = history.steps.get(this.#closing ?? "");
    if (early !== undefined && closing !== undefined) return explain([closing], [early], "passed");
    for (const step of added) {
      const replaced = isAction(step.spec.kind) && this.#displacedBy(step, isCodeChanged);
      if (replaced) return explainDisplaced(replaced, step);
    }
    return undefined;
  }

  /** Whether it stands where a step began that is declared as removed, and so may follow that one. */
  #replaces({ after }: Step): boolean {
    const { cursor } = this.#replay;
    return cursor.unused.some((one) => one.after === after && cursor.isRemoved(one.name));
  }

  /** After a repair: a step whose effect may stay, and in whose place the code starts this one. Other results can lead code that knew the former there. */
  #displacedBy(
    step: Step,
    isCodeChanged: (discarded: string) => boolean,
  ): Pick<RecordedStep, "name" | "kind"> | undefined {
    const { cursor, history } = this.#replay;
    const place = this.#places.get(step) ?? { cause: "", after: step.after };
    const hasRunAgain = history.resets.has(place.cause);
    if (!hasRunAgain && !history.isBeforeRepair(place.after)) return undefined;
    return [
      ...[...history.resets.values()].filter(({ target }) => target === place.cause),
      ...[...history.steps.values()].filter(
        ({ after, kind }) => after === place.after && isAction(kind),
      ),
    ]
      .filter(({ name }) => !cursor.hasReached(name) && !cursor.isRemoved(name) && !isMarker(name))
      .find(({ name }) => !hasRunAgain || isCodeChanged(name));
  }
}

function explainPatch(marker: string, isRemoved: boolean): string {
  const call = `ctx.patched(${JSON.stringify(marker.slice(PATCH.length))})`;
  return isRemoved
    ? `The run has taken the old path of ${call}, which the code has dropped. Put it back until such runs have ended.`
    : `The run has taken the new path of ${call}, but the code does not ask for it. Deploy code that does.\n` +
        `Only if the new path is now the only one: removed: [${JSON.stringify(marker)}]`;
}

function explainDisplaced(old: Pick<RecordedStep, "name" | "kind">, step: Step): string {
  const was = JSON.stringify(old.name.replace(/~\d+$/, ""));
  return `${explain([old], [step], undefined)}\nOnly if the new path does not repeat its effect: removed: [${was}]`;
}

function explain(
  recorded: readonly Pick<RecordedStep, "name" | "kind">[],
  added: readonly Step[],
  ending: Failure | "returned" | "passed" | undefined,
): string {
  const { name: old = "", kind } = recorded[0] ?? {};
  const [step] = added;
  const instead =
    typeof ending === "object" ? `(throws: ${ending.message.slice(0, 150)})` : "(returns)";
  const code = added.slice(0, ROWS_MAX).map(({ name }) => name.slice(0, NAME_CHARACTERS_MAX));
  if (ending !== "passed" && code.length === 0) code.push(ending ? instead : "(leaves it out)");
  const left = ["recorded", ...recorded.map(({ name }) => name.slice(0, NAME_CHARACTERS_MAX))];
  const right = ["new code", ...code];
  const width = Math.max(...left.map(({ length }) => length));
  const rows = Array.from({ length: Math.max(left.length, right.length) }, (_, row) =>
    `  ${(left[row] ?? "").padEnd(width)} | ${right[row] ?? ""}`.trimEnd(),
  );
  const [was, is] = [old, step?.name ?? "change"].map((name) =>
    JSON.stringify(name.replace(/~\d+$/, "")),
  );
  // Both declarations are about all steps of a name, and the code has reached an earlier one.
  const isRepeated = baseOf(old) !== old;
  const isRenamable = !isRepeated && step?.spec.kind === kind && kind !== "signal" && was !== is;
  const mends = [
    `Roll back, or let older runs keep their path: if (ctx.patched(${is})) { new code } else { old code }`,
    ...(isRenamable && ending !== "passed"
      ? [`Only if the code no longer has ${was}, and ${is} is that step: renamed: {${was}: ${is}}`]
      : []),
    ...(step === undefined && typeof ending !== "object" && !isRepeated
      ? [`Only if the code no longer has any step named ${was}: removed: [${was}]`]
      : []),
  ];
  const what = step === undefined ? "does not reach" : `starts ${step.name} before`;
  return [`The code ${what} the recorded step ${old}.`, ...rows, ...mends].join("\n");
}
