/** What happens to a declaration that the manifest in force omits, while other workers of the same task or workflow still declare it. */
import {
  isNamed,
  isSibling,
  keyOf,
  workflowOfTarget,
  type Declaration,
  type Manifest,
  type Named,
} from "./manifest.ts";

export interface Omitted {
  /** Left as they are until their workers have left. One that has ended does not return, because an older worker's restart is no rollback. */
  readonly lingering: readonly Declaration[];
  /** Written as if the winner declared them. Without versions, the winner may be a second pool of workers, and no newer code. */
  readonly borrowed: readonly Declaration[];
  readonly lenders: readonly Manifest[];
}

/** @param others the manifests that have the target, the newest first */
export function omittedBy(
  winner: Manifest,
  target: string,
  others: readonly Manifest[],
  declaredBy: (manifest: Manifest) => readonly Declaration[],
): Omitted {
  const lingering: Declaration[] = [];
  const borrowed = new Map<string, Declaration>();
  const lenders = new Set<Manifest>();
  for (const other of others.filter((one) => one.source === winner.source || !isNamed(one))) {
    const mayLend = (one: Declaration): boolean =>
      isPeer(other, winner) &&
      (one.kind === "limit"
        ? // The winner can have a limit of that name without its order.
          !declaredBy(winner).some((own) => keyOf(own) === keyOf(one))
        : // A trigger's input is written for its own definition of the workflow.
          workflowHashOf(other, target) === workflowHashOf(winner, target));
    for (const one of onlyRemoved(declaredBy(other), declaredBy(winner))) {
      if (hasMoved(one, other, winner)) continue;
      if (other.presence === "outvoted" && one.kind !== "limit") continue;
      // Released SDKs never end an order by omission. Their part keeps it, and reports that.
      if (one.ordered === true && winner.origin !== "whole") continue;
      if (!mayLend(one) || one.isRefused === true) lingering.push(one);
      else if (!borrowed.has(keyOf(one))) {
        borrowed.set(keyOf(one), one);
        lenders.add(other);
      }
    }
  }
  return {
    lingering: lingering.filter((one) => !borrowed.has(keyOf(one))),
    borrowed: [...borrowed.values()],
    lenders: [...lenders],
  };
}

/** Whether `other` runs, and no version says that it is older than the winner. */
export function isPeer(other: Manifest, winner: Manifest): boolean {
  const isUnversioned = other.version === "" && winner.version === "";
  const areWhole = other.origin === "whole" && winner.origin === "whole";
  return other.presence === "open" && areWhole && (isUnversioned || isSibling(other, winner));
}

function workflowHashOf({ declarations }: Manifest, target: string): string | undefined {
  if (workflowOfTarget(target) === undefined) return undefined;
  return declarations.find((one) => one.kind === "workflow" && one.target === target)?.hash;
}

/** Those of other workers that the winner lacks, and has nothing in place of. */
function onlyRemoved(
  theirs: readonly Declaration[],
  declared: readonly Declaration[],
): readonly Declaration[] {
  const namesake = (one: Named, among: readonly Declaration[]): Declaration | undefined =>
    among.find((other) => keyOf(other) === keyOf(one));
  return theirs.filter((one) =>
    one.ordered === true
      ? namesake(one, declared)?.ordered === undefined &&
        !declared.some((own) => own.ordered === true && namesake(own, theirs)?.ordered !== true)
      : namesake(one, declared) === undefined && declared.every((own) => namesake(own, theirs)),
  );
}

/** Whether the winner has a new trigger in its place on another target. With both, an event or a period would have two effects. */
function hasMoved({ kind, event }: Declaration, from: Manifest, winner: Manifest): boolean {
  if (kind !== "subscription" && kind !== "schedule") return false;
  const known = new Set(from.declarations.map(keyOf));
  return winner.declarations.some(
    (one) => one.kind === kind && one.event === event && !known.has(keyOf(one)),
  );
}
