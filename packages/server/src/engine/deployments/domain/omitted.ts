/**
 * Decides what happens to a declaration that the winner of an election omits, while other workers of the same target still declare it.
 *
 * - If it was only removed, it stays until those workers have left, because their handlers may rely on it, as on a limit.
 * - If the winner has another one in its place, it ends at once. With both, one event or tick would have two effects.
 */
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
  /**
   * Declarations that stay as they are stored until their workers have left. If one is inactive already, it stays inactive, because the
   * restart of an older worker is not a rollback.
   */
  readonly lingering: readonly Declaration[];
  /**
   * Declarations that are written as if the winner had them. They come from peers: the winner may be a second pool of workers, and not
   * newer code.
   */
  readonly borrowed: readonly Declaration[];
  /** The manifests that `borrowed` come from. */
  readonly lenders: readonly Manifest[];
}

/**
 * @param others the live manifests that have the target, the newest first
 * @param declaredBy gives a manifest's declarations for this target, in the section of the election
 */
export function omittedBy(
  winner: Manifest,
  target: string,
  others: readonly Manifest[],
  declaredBy: (manifest: Manifest) => readonly Declaration[],
): Omitted {
  const lingering: Declaration[] = [];
  const borrowed = new Map<string, Declaration>();
  const lenders = new Set<Manifest>();
  // The declarations of another named application neither linger nor are borrowed.
  for (const other of others.filter((one) => one.source === winner.source || !isNamed(one))) {
    const mayLend = (one: Declaration): boolean =>
      isPeer(other, winner) &&
      (one.kind === "limit"
        ? // The winner can have a limit of that name without its order. Borrowing would overwrite the winner's limit.
          !declaredBy(winner).some((own) => keyOf(own) === keyOf(one))
        : // A trigger's template makes inputs for its own definition of the workflow, so the winner must have the same one.
          workflowHashOf(other, target) === workflowHashOf(winner, target));
    for (const one of onlyRemoved(declaredBy(other), declaredBy(winner))) {
      if (hasMoved(one, other, winner)) continue;
      // Other code has taken over from an outvoted manifest. Only its limits stay, because its running handlers may rely on them.
      if (other.presence === "outvoted" && one.kind !== "limit") continue;
      // A hello without a manifest never ends an order by omitting it. The limit stays with or without this test, because the write of the task section
      // keeps it (`#keepingOrder` in job-limits.ts). But that write skips a lingering limit, so the incident `order_undeclared` would not
      // be recorded.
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

/** Whether `other` is a peer of the winner: it runs, and no version says that it is older. */
export function isPeer(other: Manifest, winner: Manifest): boolean {
  const isUnversioned = other.version === "" && winner.version === "";
  const areWhole = other.origin === "whole" && winner.origin === "whole";
  return other.presence === "open" && areWhole && (isUnversioned || isSibling(other, winner));
}

function workflowHashOf({ declarations }: Manifest, target: string): string | undefined {
  if (workflowOfTarget(target) === undefined) return undefined;
  return declarations.find((one) => one.kind === "workflow" && one.target === target)?.hash;
}

/**
 * Returns the declarations of another manifest (`theirs`) that the winner (`declared`) has removed without a replacement.
 *
 * An ordered limit is replaced only if the winner states `ordered` for the same name, or has a new ordered limit. Any other declaration is
 * replaced as soon as the winner has a declaration that `theirs` lacks, as after a rename.
 *
 * An ordered limit has the stricter rule because old handlers rely on its order. Under the general rule, a deployment that drops the order
 * and adds an unrelated rate limit would end the order at once, and old workers would run the jobs of one key side by side.
 */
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

/**
 * Whether the winner has a new trigger that replaces this one, on any target: a new subscription to the same event, or any new schedule. If
 * the old trigger lingered beside it, an event or a period would have two effects.
 */
function hasMoved({ kind, event }: Declaration, from: Manifest, winner: Manifest): boolean {
  if (kind !== "subscription" && kind !== "schedule") return false;
  const known = new Set(from.declarations.map(keyOf));
  return winner.declarations.some(
    (one) => one.kind === kind && one.event === event && !known.has(keyOf(one)),
  );
}
