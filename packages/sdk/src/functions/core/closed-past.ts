/**
 * Finds code that departs from the history of its run, and words the reason of the pause, with the declarations that would mend it.
 *
 * The past of a run is closed: the code must create every recorded step, and no new step before one. A renamed step would otherwise repeat
 * its effect under a new key, and an added check would run after the payment that it was meant to guard.
 */
import { baseOf, PATCH } from "./cursor.ts";
import type { Failure } from "./failure.ts";
import type { RecordedStep } from "./history.ts";
import { offerToAccept, shiftedLoop, type KeptEffects } from "./kept-effects.ts";
import type { Replay } from "./replay.ts";
import type { Step } from "./step.ts";

/**
 * These shorten the table in the reason of a pause. The server cuts a reason at 1,000 characters, and the advice comes after the table.
 * They do not bound the whole reason: its other lines have the names in full, so very long names can still push the advice out.
 */
const ROWS_MAX = 3;
const NAME_CHARACTERS_MAX = 40;

const NOT_DETERMINISTIC =
  "The code version has not changed, so the function is probably not deterministic. Read random numbers, the time and outside data only in steps.";

export class ClosedPast {
  readonly #replay: Replay;
  /** The latest replay tick in which the code has created a recorded step. All earlier ticks are the closed past. */
  #closedTick = 0;
  /** The name of that recorded step. */
  #closing: string | undefined;
  readonly #effects: KeptEffects;
  readonly #isSameCode: () => boolean;

  /** @param isSameCode whether this code version is known to have made all records */
  constructor(replay: Replay, effects: KeptEffects, isSameCode: () => boolean) {
    [this.#replay, this.#effects, this.#isSameCode] = [replay, effects, isSameCode];
  }

  created(step: Step): void {
    const { history } = this.#replay;
    const recorded = history.steps.get(step.name);
    if (recorded !== undefined && history.isCertain(recorded) && step.turn > this.#closedTick)
      [this.#closedTick, this.#closing] = [step.turn, step.name];
  }

  /**
   * Why the run must pause, or undefined. Call it only when no record is left to deliver.
   *
   * @param ending how the code has ended, if it has. It only affects the wording.
   */
  departure(ending: Failure | "returned" | undefined): string | undefined {
    const { cursor, history, unrecorded } = this.#replay;
    const isBehind = cursor.firstMissed !== undefined;
    const patch = cursor.ignoredPatch;
    if (patch !== undefined && !isBehind) return explainPatch(patch, cursor.isRemoved(patch));
    const skipped = patch === undefined ? [] : this.#missedAfter(patch);
    if (patch !== undefined && skipped.length > 0) return explainRollback(patch, skipped);
    // An optimisation for the usual case: without a repair, only a missed step or an unrecorded step in the past can be a departure.
    const oldest = this.#closedTick > 0 ? unrecorded.values().next().value : undefined;
    const mayIntrude = history.resets.size > 0 || (oldest?.turn ?? Infinity) < this.#closedTick;
    if (!isBehind && !mayIntrude) return undefined;
    // A cancelled step never starts, and a step with a reset was there before its repair. Neither was added by a deployment.
    const added = [...unrecorded].filter(
      ({ name, cancellation }) => cancellation === undefined && !history.resets.has(name),
    );
    // After a repair, unchanged code may rightly take another path.
    const cause = history.resets.size === 0 && this.#isSameCode() ? NOT_DETERMINISTIC : undefined;
    if (isBehind) return explain([...cursor.missed()].slice(0, ROWS_MAX), added, ending, cause);
    // No step is missed here. A new step that the code awaits before a recorded one leaves that one missed, and was caught above. Only this
    // check catches a new step that runs beside the recorded ones. Suppose that a run has recorded `reserve` and then `charge`, and that a
    // deployment starts `check` beside `reserve`, without awaiting it before `charge`. The replay reaches both records. Without a pause,
    // `check` would start after the charge, although the code starts it before.
    // A crash cannot leave such a step without a record, because the scheduler records all older open steps before a later one.
    const early = added.find((step) => step.turn < this.#closedTick && !this.#replaces(step));
    const closing = history.steps.get(this.#closing ?? "");
    if (early !== undefined && closing !== undefined)
      return explain([closing], [early], "passed", cause);
    const shifted = shiftedLoop(this.#replay);
    if (shifted !== undefined) return shifted;
    const [effect, step] = this.#effects.deadEnd() ?? [];
    return (
      effect &&
      step &&
      offerToAccept(this.#replay, `${explain([effect], [step], undefined)}\n`, effect)
    );
  }

  /**
   * The missed steps, if they all follow a patch whose new path the run has taken. If a step before the patch is missed, the code may just
   * not have come to its `ctx.patched` call, so that step is the better explanation.
   */
  #missedAfter(patch: string): readonly RecordedStep[] {
    const { cursor, history } = this.#replay;
    const missed = [...cursor.missed()];
    const number = history.steps.get(patch)?.number ?? Infinity;
    if (cursor.isRemoved(patch) || missed.some((one) => one.number < number)) return [];
    // The replay stops at the first recorded step after the gap. The code may well have the later ones, so they must not be called removed.
    const reached = [...history.steps.values()].findLast(({ name }) => cursor.hasReached(name));
    const passed = missed.filter((one) => one.number < (reached?.number ?? 0));
    return passed.length > 0 ? passed : missed;
  }

  /**
   * Whether a step is created where a removed step was. It may then have followed that step, and only looks early without it. Without this
   * exception, a run in which another branch has gone on would pause, although the code declares the removal.
   */
  #replaces({ after }: Step): boolean {
    const { cursor } = this.#replay;
    return cursor.unused.some((one) => one.after === after && cursor.isRemoved(one.name));
  }
}

function callOf(marker: string): string {
  return `ctx.patched(${JSON.stringify(marker.slice(PATCH.length))})`;
}

/** Code from before a patch has got a run that took the new path. `removed` needs the patch too, or the run would pause again. */
function explainRollback(marker: string, missed: readonly RecordedStep[]): string {
  const names = [...new Set(missed.map(({ name }) => baseOf(name)))];
  const list = [...names, marker].map((name) => JSON.stringify(name)).join(", ");
  return (
    `The run has taken the new path of ${callOf(marker)}, which this code lacks, as after a rollback. Start a worker of the newer code, and keep it until such runs have ended.\n` +
    `Only if the code has no step in place of those of the new path, which would repeat their effect: removed: [${list}]`
  );
}

function explainPatch(marker: string, isRemoved: boolean): string {
  const call = callOf(marker);
  return isRemoved
    ? `The run has taken the old path of ${call}, which the code has dropped. Put it back until such runs have ended.`
    : `The run has taken the new path of ${call}, but the code does not ask for it. Deploy code that does.\n` +
        `Only if the new path is now the only one: removed: [${JSON.stringify(marker)}]`;
}

/**
 * Shows the recorded and the new steps side by side, and lists the declarations that could apply.
 *
 * @param ending `passed` if the code has reached the recorded step, and has only put a new step before it
 * @param cause a likelier cause than a deployment
 */
function explain(
  recorded: readonly Pick<RecordedStep, "name" | "kind">[],
  added: readonly Step[],
  ending: Failure | "returned" | "passed" | undefined,
  cause?: string,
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
  // `renamed` and `removed` apply to all steps of a name. Neither fits a step such as `pay~2`, because the code still has the first `pay`.
  const isRepeated = baseOf(old) !== old;
  const isRenamable = !isRepeated && step?.spec.kind === kind && kind !== "signal" && was !== is;
  const mends = [
    `Go back to the code that ran it, or let older runs keep their path: if (ctx.patched(${is})) { new code } else { old code }`,
    ...(isRenamable && ending !== "passed"
      ? [`Only if the code no longer has ${was}, and ${is} is that step: renamed: {${was}: ${is}}`]
      : []),
    ...(step === undefined && typeof ending !== "object" && !isRepeated
      ? [`Only if the code no longer has any step named ${was}: removed: [${was}]`]
      : []),
  ];
  const what = step === undefined ? "does not reach" : `starts ${step.name} before`;
  return [
    `The code ${what} the recorded step ${old}.`,
    ...rows,
    ...(cause ? [cause] : []),
    ...mends,
  ].join("\n");
}
