/** `ctx.race`: records the winner, and sees to the losers. */
import type { LegacyReplay } from "./replay.ts";
import { currentScope, type Branch } from "../program.ts";
import { instantly, isWait, type StepSpec } from "../core/step.ts";
import { LegacyStep } from "./step.ts";
import { signalOf } from "./unread-signals.ts";
import type { RaceBranch } from "../workflow-context.ts";

interface Runner {
  readonly key: string;
  readonly promise: Promise<unknown>;
  /** It is this step. */
  readonly step?: LegacyStep | undefined;
  /** It is a function. With neither, it is a promise whose steps are not known. */
  readonly branch?: Branch;
}

export async function race(
  replay: LegacyReplay,
  name: string,
  branches: readonly (readonly [string, RaceBranch])[],
  keep: readonly unknown[],
): Promise<{ readonly winner: string; readonly value: unknown }> {
  const { history, delivered: origin } = replay;
  const throwIfStopped = replay.watchForStop();
  const runners = branches.map(([key, given]) => enter(replay, key, given));
  // Of steps that have ended before the race, the earliest wins.
  const endOf = ({ step }: Runner): number =>
    (step && !replay.open.has(step.name) && history.steps.get(step.name)?.number) || 2 ** 31;
  const first = await Promise.race(
    runners
      .toSorted((a, b) => endOf(a) - endOf(b))
      .map(({ key, promise }) => settled(promise).then(() => key)),
  );
  const decisive = runners.find(({ key }) => key === first)?.step ?? replay.delivered;
  const { arrival } = history.steps.get(decisive?.name ?? "") ?? {};
  const recorded = history.steps.get(replay.nameOf(name));
  const expected = runners.find(({ key }) => JSON.stringify(key) === String(recorded?.output));
  const losers = runners
    .filter(({ key }) => key !== (expected?.key ?? first) && !keep.includes(key))
    .flatMap((loser) => drop(replay, loser, origin))
    .filter(({ spec }) => spec.kind === "signal" || spec.kind === "approval");
  // A signal can reach a loser before its cancellation does. The next wait must get it.
  await Promise.all(losers.map(({ promise }) => settled(promise)));
  if (recorded === undefined) throwIfStopped();
  const winner = await record(replay, { name, arrival }, first, losers).catch((error: unknown) => {
    // The race has itself been cancelled, so nothing reads its signals.
    for (const step of [...losers, ...runners.flatMap((one) => one.step ?? [])])
      if (step.spec.kind === "signal" && !replay.open.has(step.name))
        Object.assign(step, { isReturned: false, cancellation: "race" });
    throw error;
  });
  const { promise } = runners.find(({ key }) => key === winner) ?? {};
  if (promise !== undefined) return { winner, value: await promise };
  replay.reject(`Race ${name} was won by ${winner}, but the code no longer has that branch.`);
  return new Promise<never>(() => undefined);
}

async function record(
  replay: LegacyReplay,
  { name, arrival }: Pick<StepSpec, "name" | "arrival">,
  first: string,
  losers: readonly LegacyStep[],
): Promise<string> {
  const signals = losers.filter(({ spec }) => spec.kind === "signal");
  const returned = signals.flatMap((step) => signalOf(replay, step));
  for (const step of signals) step.isReturned = true;
  const step = replay.create({
    name,
    kind: "race",
    work: instantly(() => first),
    winner: first,
    arrival,
    returned,
  });
  // A later request may be about something else, so the decision cannot pass to it.
  const approved = losers.find(
    (one) =>
      one.spec.kind === "approval" && replay.history.steps.get(one.name)?.state === "succeeded",
  );
  if (approved !== undefined)
    step.attached = {
      warning: `${approved.name} was approved just after it had lost the race ${name}.`,
    };
  return step.promise;
}

function enter(replay: LegacyReplay, key: string, given: RaceBranch): Runner {
  if (typeof given === "function") {
    const branch: Branch = { steps: [], isLost: false };
    const outer = currentScope.getStore();
    const scope = { ...outer, branches: [...(outer?.branches ?? []), branch] };
    return { key, branch, promise: currentScope.run(scope, async () => given()) };
  }
  const original = replay.stepOf(given);
  if (original === undefined) return { key, promise: given };
  let step = original.successor ?? original;
  const { state, dueMs = step.spec.dueMs } = replay.history.steps.get(step.name) ?? {};
  const isTimer = step.spec.kind === "sleep" && step.cancellation === "race";
  // A wait that has lost an earlier race goes on, until the same instant.
  if (step.isReturned || (isTimer && state !== "succeeded"))
    step = original.successor = replay.create({ ...step.spec, dueMs });
  return { key, step, promise: step.promise };
}

/** @param origin the step after which the race began @returns the steps that it has cancelled */
function drop(
  replay: LegacyReplay,
  { step, branch, promise }: Runner,
  origin: LegacyStep | undefined,
): LegacyStep[] {
  if (step !== undefined) {
    step.loss = "maybe";
    replay.cancel(step, "race");
    return [step];
  }
  if (branch !== undefined) {
    branch.isLost = true;
    const steps = branch.steps.filter((one) => one instanceof LegacyStep);
    for (const one of steps) {
      one.loss = "lost";
      replay.cancel(one, "race");
    }
    return steps.filter(({ name }) => replay.open.has(name));
  }
  for (const one of replay.open.values())
    if (isWait(one.spec.kind) && stepsSince(origin, one).length > 0) one.loss ??= "maybe";
  void settled(promise).then(() => {
    for (const one of stepsSince(origin, replay.delivered)) one.loss ??= "maybe";
  });
  return [];
}

/** A step and its causes, back to the origin; none if it does not stem from that. */
function stepsSince(
  origin: LegacyStep | undefined,
  last: LegacyStep | undefined,
): readonly LegacyStep[] {
  const steps: LegacyStep[] = [];
  for (let link = last?.lineage; link !== origin?.lineage; link = link.cause) {
    if (link === undefined) return [];
    if (link.step !== undefined) steps.push(link.step);
  }
  return steps;
}

function settled(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(undefined, () => undefined);
}
