/**
 * The answer `again` starts an `each` or a loop from its beginning, under its old idempotency keys. The child runs of its finished items then
 * begin again too, although they have succeeded. That answer does not fit two kinds of such children:
 *
 * - A job with `idempotent: false` would fail on its spent key. The repair would be accepted and do nothing, and an optional step would hide that.
 * - A child that has refunded a charge after an optional step had failed would send the charge under its refunded key, and then ship unpaid.
 */
import type { Transaction } from "../../../db/transaction.ts";
import { addressOfChild } from "../../graphs/domain/earlier-child.ts";
import {
  isRenewedAt,
  spentItemsRefusal,
  type GraphPlan,
} from "../../graphs/domain/graph-questions.ts";
import type { GraphRun } from "../../graphs/domain/graph-run.ts";
import {
  FAILURE_WORKFLOW,
  hasFailureWorkflow,
  reactionsToFailure,
} from "../../graphs/domain/handled-failures.ts";
import { mayReactToFailure } from "../../graphs/domain/reactions.ts";
import { decisionsOf, nameInChild } from "../../repair-rules/domain/decisions.ts";
import { RefusedChange } from "../../runs/domain/decision.ts";
import type { Repair } from "../../runs/domain/run-state.ts";
import {
  runFinishedStateSet,
  runsBelowSucceeded,
  type SucceededBelow,
} from "../../runs/store/run-tree.ts";
import { runFull } from "../../runs/store/run-read.ts";
import type { RunRow } from "../../runs/store/run.ts";
import type { RunDependencies } from "../../runs/transactions/run-dependencies.ts";
import type { ChildAnswers } from "./function-summary.ts";
import { mapChildren } from "./map-children.ts";
import { readGraph } from "./stored-graph.ts";

/** The most children of one run that are searched for reactions. Each needs a read of its state. */
const CHILDREN_MAX = 1_000;

/**
 * Refuses the first kind of children. For the second kind, it asks whether the reaction was harmless, and refuses if it was not.
 *
 * @param run `top` itself, or a graph below it
 * @throws RefusedChange
 */
export async function planRepeatedItems(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { run, plan }: { readonly run: GraphRun; readonly plan: GraphPlan },
): Promise<readonly ChildAnswers[]> {
  const { id } = run.facts;
  // A loop and a step inside it can both be repeated, and then have the same children.
  const suspects = new Map<string, { readonly child: SucceededBelow; readonly name: string }>();
  const below = new Map<string, SucceededBelow>();
  for (const { step, name: own } of plan.repeatedItems) {
    const name = id === top.id ? own : nameInChild(own, id);
    const children = withKeptKeys(
      run,
      plan,
      await runsBelowSucceeded(tx, id, step, run.endOf(step)),
    );
    if (children.some((child) => child.has_spent)) throw spentItemsRefusal(name);
    for (const child of children) below.set(child.id, child);
    for (const child of await suspectsAmong(tx, dependencies, children))
      if (!suspects.has(child.id)) suspects.set(child.id, { child, name });
    if (suspects.size > CHILDREN_MAX)
      throw new RefusedChange(
        `More than ${CHILDREN_MAX} finished child runs of step ${name} may have reversed their own work, which is too many to check. ${newKeysAdvice(name)}`,
      );
  }
  const answers = await mapChildren([...suspects.values()], async ({ child, name }) => {
    const isRepeated = await beginsAgain(tx, dependencies, top, { below, child });
    const row = isRepeated ? await runFull(tx, top.namespace_id, child.id) : undefined;
    if (row === undefined) return [];
    const graph = await readGraph(tx, dependencies, row);
    // A function is a suspect only for its failure workflow. If one of its own steps has reacted, it refuses by itself.
    const reactions = graph === undefined ? [FAILURE_WORKFLOW] : reactionsToFailure(graph);
    const own = reactions.map((reaction) =>
      askAbout({ childId: child.id, reaction, repeated: name }, plan.command),
    );
    const isHarmless = own.length > 0 && own.every(({ questions }) => questions.length === 0);
    // Without this mark, the child refuses to begin again.
    const marked = { ...row.state, harmlessAt: row.state.executions };
    if (isHarmless) await runFinishedStateSet(tx.unawaited(), child.id, JSON.stringify(marked));
    return own;
  });
  return answers.flat();
}

/** Leaves out each child of `run` whose step has or gets a new key, and the runs below that child. A new child replaces them. */
function withKeptKeys(
  run: GraphRun,
  plan: GraphPlan,
  children: readonly SucceededBelow[],
): readonly SucceededBelow[] {
  const keptIds = new Set<string>();
  for (const child of children) {
    const address = child.parent_id === run.facts.id ? addressOfChild(run, child) : undefined;
    const hasOldKey = address !== undefined && !isRenewedAt(run, plan, address);
    if (hasOldKey || keptIds.has(child.parent_id)) keptIds.add(child.id);
  }
  return children.filter(({ id }) => keptIds.has(id));
}

/**
 * The runs that may have reacted to a failure. The runs below a function are left out, because they begin again only if they get another input. Such
 * a run then has unforeseen questions.
 */
async function suspectsAmong(
  tx: Transaction,
  { programs }: RunDependencies,
  children: readonly SucceededBelow[],
): Promise<readonly SucceededBelow[]> {
  const [leftIds, suspects] = [new Set<string>(), new Array<SucceededBelow>()];
  for (const child of children) {
    const program = await programs.get(tx, child.program_id);
    const isBelowFunction = leftIds.has(child.parent_id);
    if (isBelowFunction || program.isFunction === true) leftIds.add(child.id);
    const hasFollower = child.had_failed && hasFailureWorkflow(program);
    const isOwnGraph = program.isFunction !== true && program.dialect === undefined;
    const mayHaveReacted =
      hasFollower || (isOwnGraph && mayReactToFailure(program, child.has_failed_step));
    if (mayHaveReacted && !isBelowFunction) suspects.push(child);
  }
  return suspects;
}

interface Descent {
  /** The runs from {@link withKeptKeys}, by their ids. */
  readonly below: ReadonlyMap<string, SucceededBelow>;
  readonly child: SucceededBelow;
}

/** Whether the runs above a child all still have the keys with which they started their children. Any other child is replaced. */
async function beginsAgain(
  tx: Transaction,
  dependencies: RunDependencies,
  top: RunRow,
  { below, child }: Descent,
): Promise<boolean> {
  const above = below.get(child.parent_id);
  if (above === undefined) return true;
  const row = await runFull(tx, top.namespace_id, above.id);
  const parent = row && (await readGraph(tx, dependencies, row));
  if (parent === undefined || addressOfChild(parent, child) === undefined) return false;
  return beginsAgain(tx, dependencies, top, { below, child: above });
}

interface ItemReaction {
  readonly childId: string;
  readonly reaction: string;
  /** The name of the `each` or loop above the child. */
  readonly repeated: string;
}

/** @throws RefusedChange */
function askAbout(
  { childId, reaction: name, repeated }: ItemReaction,
  repair: Repair,
): ChildAnswers {
  const step = nameInChild(name, childId);
  const hasSucceeded = true;
  const decision = decisionsOf(repair, childId)({ name, isAsked: true, hasSucceeded });
  if (decision?.answer === "happened") return { questions: [], decisions: [decision] };
  if (decision !== undefined)
    throw new RefusedChange(
      `Step ${repeated} would repeat its finished work under the old idempotency keys, so work that ${step} has reversed would be missing. If ${step} has reversed nothing, answer "happened" for it. ${newKeysAdvice(repeated)}`,
    );
  const question = { step, action: "decide", isNewKey: false, danger: "reaction" } as const;
  return { questions: [{ ...question, hasSucceeded }], decisions: [] };
}

function newKeysAdvice(repeated: string): string {
  return `To run all of ${repeated} under new keys, answer "not happened" for that step. Otherwise start a run for the work that is left.`;
}
