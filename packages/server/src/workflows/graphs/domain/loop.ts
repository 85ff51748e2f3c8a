/**
 * Runs a loop step. Each iteration makes the steps in the loop pending again. The outputs of the last `keptMax` iterations are kept for the
 * loop's own output: small ones in the run's state, and large ones in value rows.
 */
import type { ExpressionContext } from "../../../base/expression/evaluate-expression.ts";
import { namesIn } from "../../../base/expression/template-input.ts";
import { readJson } from "../../../base/json/exact-json.ts";
import type { BlockAction } from "../../definitions/domain/program.ts";
import type { KeptIteration, Loop } from "../../runs/domain/run-state.ts";
import { succeed } from "./compensate.ts";
import { takeList } from "./fork.ts";
import type { RunDraft } from "./run-draft.ts";
import { asRecord, INLINE_CHARACTERS_MAX } from "./run-values.ts";
import { noteLoopVariables } from "./variables.ts";

type LoopAction = Extract<BlockAction, { readonly kind: "loop" }>;

export function startLoop(
  run: RunDraft,
  step: number,
  action: LoopAction,
  context: ExpressionContext,
): void {
  const count = action.items === undefined ? undefined : takeList(run, step, action.items, context);
  const loop = { iteration: count === 0 ? 0 : 1, ...(count !== undefined && { count }), kept: [] };
  run.state.loops[step] = loop;
  noteLoopVariables(run, step);
  if (count === 0) endLoop(run, step, action, loop);
  else run.change(step, "running");
}

/**
 * The steps of a loop have succeeded once: begins the next iteration, or ends the loop. All that can fail comes before any change to the
 * loop. So after an invalid condition, a retry evaluates it again, and neither skips nor repeats an iteration.
 */
export function endIteration(run: RunDraft, step: number, action: LoopAction): void {
  const { state, values } = run;
  const loop = state.loops[step];
  if (loop === undefined) throw new Error(`step ${step} has no iterations`);
  const context = values.contextOf(step);
  const hasItem = loop.count === undefined || loop.iteration < loop.count;
  const goesOn = (action.while === undefined || values.isTrue(action.while, context)) && hasItem;
  if (goesOn && loop.iteration >= action.iterationsMax) {
    const message = `The loop did not end within ${action.iterationsMax} iterations.`;
    return run.fail(step, { code: "loop_too_long", message });
  }
  // `isRead` is an optimisation: if no template refers to the loop, nothing needs the outputs of its iterations.
  const isKept = action.keptMax > 0 && values.isRead(step);
  const kept = isKept
    ? [...loop.kept, keepIteration(run, step, action, loop, context)].slice(-action.keptMax)
    : [];
  if (!goesOn) return endLoop(run, step, action, { ...loop, kept });
  loop.kept = kept;
  loop.iteration += 1;
  const end = run.endOf(step);
  // If an operator has skipped or kept a step in the loop, that applies to one iteration only.
  state.skips &&= state.skips.filter((skipped) => skipped <= step || skipped >= end);
  state.kept &&= state.kept.filter((one) => one <= step || one >= end);
  for (let inner = step + 1; inner < end; inner += 1) {
    run.forget(inner);
    delete state.held?.[inner];
    // An approval link from this iteration must not approve the next one.
    run.voidLinks(inner);
    // Unlike `change`, this adds nothing to the history. The loop's own change below stands for the new iteration.
    run.steps.set(inner, "pending");
    run.touch(inner);
  }
  run.change(step, "running");
  run.touch(step);
}

function keepIteration(
  run: RunDraft,
  step: number,
  { outputs, keptMax }: LoopAction,
  { iteration }: Loop,
  context: ExpressionContext,
): KeptIteration {
  const names = run.childrenOf(step).map((inner) => run.stepAt(inner).name);
  const own = names.filter((name) => Object.hasOwn(context, name));
  const filled =
    outputs === undefined
      ? Object.fromEntries(
          own.map((name) => [name, run.values.fill(`\${${name}.output}`, context)]),
        )
      : run.values.fill(ranIn(run, step, outputs), context);
  const value = run.values.write(filled);
  if (value.length <= INLINE_CHARACTERS_MAX) return asRecord(readJson(value));
  // The rows are reused as a ring, so a long loop has at most `keptMax` of them. The state keeps the number of the row.
  run.values.save({ step, what: "output", branch: iteration % keptMax, value });
  return iteration % keptMax;
}

/** Removes the output templates that refer to steps which did not run in this iteration, such as the steps of other cases. */
function ranIn(run: RunDraft, block: number, outputs: unknown): Readonly<Record<string, unknown>> {
  const leftOut = new Set<string>();
  for (let inner = block + 1; inner < run.endOf(block); inner += 1) {
    const state = run.steps.get(inner);
    if (state === "skipped" || state === "pending") leftOut.add(run.stepAt(inner).name);
  }
  if (leftOut.size === 0) return asRecord(outputs);
  const all = Object.entries(asRecord(outputs));
  return Object.fromEntries(
    all.filter(([, template]) => leftOut.isDisjointFrom(namesIn(template))),
  );
}

function endLoop(run: RunDraft, step: number, action: LoopAction, loop: Loop): void {
  const { iteration, count = 0 } = loop;
  const rows = loop.kept.some((one) => typeof one === "number")
    ? run.values.branchesOf(step, action.keptMax)
    : [];
  const kept = loop.kept.map((one) => (typeof one === "number" ? rows[one] : one));
  const loopIndex = iteration - 1;
  // Only translated loops have `outputs`. Their output has one member for each iteration.
  const output =
    action.outputs === undefined
      ? { iterations: iteration, last: kept.at(-1) ?? null, kept }
      : {
          ...Object.fromEntries(
            kept.map((one, index) => [iteration - kept.length + index + 1, one]),
          ),
          ...(count > 0 && { loopItem: run.values.listOf(step)[loopIndex], loopIndex }),
          iteration,
        };
  succeed(run, step, run.values.write(output));
}
