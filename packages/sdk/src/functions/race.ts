/** `ctx.race`. The order of the branches' records decides the winner, so the function need not wait for the race's own record. */
import type { Lifecycle } from "./core/lifecycle.ts";
import { isWait, posting, type Step, type StepSpec } from "./core/step.ts";
import { asCleanUp, currentScope, type Branch, type Branches } from "./program.ts";
import { PromisedStep, StepPromise } from "./promised-step.ts";
import type { RaceBranch } from "./workflow-context.ts";

export const RACE_FORM =
  'ctx.race("name", { first: () => …, second: () => … }), which cancels its losers.';

interface Runner {
  readonly key: string;
  readonly promise: Promise<unknown>;
  /** Set if the branch is a single step. */
  readonly step?: PromisedStep | undefined;
  /** Set if the branch is a function. */
  readonly branch?: Branch;
}

interface Racing {
  readonly lifecycle: Lifecycle<PromisedStep>;
  open(spec: StepSpec): PromisedStep;
  refuse(message: string): never;
}

export async function race(
  program: Racing,
  name: string,
  branches: Branches,
  keep: readonly unknown[],
): Promise<{ readonly winner: string; readonly value: unknown }> {
  const { lifecycle } = program;
  const { replay } = lifecycle;
  const { history } = replay;
  const promises = branches.filter(
    ([, given]) => given instanceof Promise && !(given instanceof StepPromise),
  );
  for (const [, promise] of promises) void Promise.allSettled([promise]);
  for (const [key] of promises)
    if (!keep.includes(key))
      program.refuse(
        `the branch ${key} of race ${name} is a promise whose steps cannot be cancelled; pass a function: ${key}: () => …`,
      );
  const runners = branches.map(([key, given]) => enter(program, key, given));
  // Of steps that have ended before the race, the earliest wins.
  const endOf = ({ step }: Runner): number =>
    (step?.state === "settled" && history.steps.get(step.name)?.number) || 2 ** 31;
  const first = await Promise.race(
    runners
      .toSorted((a, b) => endOf(a) - endOf(b))
      .map((one) =>
        one.promise.then(
          () => one,
          () => one,
        ),
      ),
  );
  const { isCleanUp, branches: outer = [] } = currentScope.getStore() ?? {};
  // A stop or an outer race has cancelled all branches.
  if (
    (lifecycle.stopReason !== undefined && isCleanUp !== true) ||
    outer.some(({ isLost }) => isLost)
  )
    return { winner: first.key, value: await first.promise };
  const { output } = history.steps.get(replay.nameOf(name)) ?? {};
  const winner = output ? runners.find(({ key }) => JSON.stringify(key) === String(output)) : first;
  if (winner === undefined) {
    replay.reject(
      `Race ${name} was won by ${String(output)}, but the code no longer has that branch.`,
    );
    return new Promise<never>(() => undefined);
  }
  const others = runners.filter((one) => one !== winner && !keep.includes(one.key));
  const losers = others.flatMap(({ step, branch }) => step ?? (branch ? lose(branch) : []));
  for (const { branch } of others) lifecycle.branchLost(branch?.steps ?? [], name);
  const { arrival } = history.steps.get(winner.step?.name ?? "") ?? lifecycle.delivered ?? {};
  const work = posting(JSON.stringify(winner.key));
  const names = losers.map((one) => one.name);
  lifecycle.raced(
    asCleanUp(() => program.open({ name, kind: "race", work, arrival, losers: names })),
    losers,
  );
  return { winner: winner.key, value: await winner.promise };
}

function enter(program: Racing, key: string, given: RaceBranch): Runner {
  if (typeof given === "function") {
    const branch: Branch = { steps: [], isLost: false };
    const outer = currentScope.getStore();
    const scope = { ...outer, branches: [...(outer?.branches ?? []), branch] };
    return { key, branch, promise: currentScope.run(scope, async () => given()) };
  }
  const original = given instanceof StepPromise ? given.step : undefined;
  if (original === undefined) return { key, promise: given };
  let step = original.successor ?? original;
  const { dueMs = step.spec.dueMs } = program.lifecycle.replay.history.steps.get(step.name) ?? {};
  // A wait that has lost an earlier race was cancelled. A new step continues it, with the same deadline.
  if (step.cancellation === "race" && isWait(step.spec.kind) && step.spec.kind !== "approval")
    step = original.successor = program.open({ ...step.spec, dueMs });
  return { key, step, promise: step.promise };
}

/** Marks a branch as lost. @returns its steps that must be cancelled or undone */
function lose(branch: Branch): PromisedStep[] {
  branch.isLost = true;
  const matters = ({ state, spec }: Step): boolean =>
    state !== "settled" || spec.undo !== undefined;
  return branch.steps.filter((step) => step instanceof PromisedStep).filter(matters);
}
