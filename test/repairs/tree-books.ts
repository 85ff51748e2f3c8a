/** The services that a generated tree calls, and their laws. They know nothing of Baton: only requests and idempotency keys. */
import {
  branchesAround,
  lineTo,
  relationOf,
  resourcesOf,
  type Branch,
  type Resource,
} from "./tree-plan.ts";
import type { Request } from "./tree-workflows.ts";

/** One request for a resource fails. A `lost` request takes effect, and only its response is lost. A `declined` one returns `{ ok: false }`. */
export interface Outage {
  resource: Resource;
  fault: "refused" | "lost" | "declined";
}

export class TreeBooks {
  readonly faults: string[] = [];
  readonly log: string[] = [];
  readonly held = new Set<Resource>();
  /** Each resource that has been requested. It is `true` once it has been taken. */
  readonly requested = new Map<Resource, boolean>();
  /** The resource of each key, also if the request has failed. */
  readonly resourceOfKey = new Map<string, Resource>();
  /** The operator has asked for these resources to be taken once more, although they are held. */
  readonly allowed = new Set<Resource>();
  /** The operator has skipped the steps of these resources, so nothing needs them. */
  readonly waived = new Set<Resource>();
  /** The operator has ordered that the refunds of these nodes do not run again. */
  readonly keptRefunds = new Set<string>();
  /** The requests that have failed since the last repair. */
  failures: Outage[] = [];
  /** The failure hooks that have yet to run. Beside a parallel step, a job may be cancelled instead, so its hook does not count. */
  dueHookCount = 0;
  readonly #root: Branch;
  readonly #wanted: Resource[];
  readonly #outages: Outage[];
  /** What the service has answered to each key that it has applied. */
  readonly #results = new Map<string, "declined" | undefined>();
  /** Refunded since the last repair, beside parallel steps. Those steps cannot know that, so they may go on. */
  readonly #raced = new Set<Resource>();
  #isUndoDown: boolean;
  #hasUndoFailed = false;

  /** @param isUndoDown the first compensation fails */
  constructor(root: Branch, outages: Outage[], isUndoDown: boolean) {
    [this.#root, this.#wanted] = [root, resourcesOf(root)];
    [this.#outages, this.#isUndoDown] = [[...outages], isUndoDown];
  }

  serve({ verb, name, path }: Request, key: string): Outage["fault"] | undefined {
    const resource = `${name} ${path}`;
    if (this.#results.has(key) && lineTo(this.#root, name).at(-1)?.node.kind !== "once") {
      this.log.push(`${verb} ${resource} (old key)`);
      return this.#results.get(key);
    }
    const fault = this.#faultOf(verb, resource);
    this.log.push(`${verb} ${resource} ${fault ?? ""}`);
    if (verb !== "refund") this.resourceOfKey.set(key, resource);
    const around = branchesAround(this.#root, resource);
    if (around[0]?.refund?.at === "hook" && around.every(({ isParallel }) => !isParallel)) {
      if (verb === "refund") this.dueHookCount -= 1;
      if (verb === "take" && (fault === "refused" || fault === "lost")) this.dueHookCount += 1;
    }
    if (fault === "refused") return fault;
    this.#results.set(key, fault === "declined" ? fault : undefined);
    if (verb === "undo") this.held.delete(resource);
    else if (verb === "refund") this.#refund(resource);
    else if (fault !== "declined") this.#take(resource);
    return fault;
  }

  beginRepair(): void {
    [this.failures, this.#hasUndoFailed] = [[], false];
    this.#raced.clear();
  }

  /** The resources of the node with this name, within one path. */
  below(name: string, path: string): Resource[] {
    return this.#wanted.filter((one) => one.startsWith(name) && one.includes(` ${path}`));
  }

  /** The first resource that the finished order lacks. */
  missing(): Resource | undefined {
    return this.#wanted.find((one) => !this.held.has(one) && this.#needs("", one));
  }

  /**
   * Checks that each refund to which a new failure has led has taken effect. Call it when the runs have ended.
   *
   * @param depth the number of branches around a failure that were running
   */
  auditRefunds(depth: number): void {
    for (const { resource, fault } of this.failures) {
      const around = branchesAround(this.#root, resource);
      // A failure beside a parallel step can cancel the refund.
      if (around.some(({ isParallel }) => isParallel)) continue;
      let isResult = fault === "declined";
      for (const [at, branch] of around.slice(0, depth).entries()) {
        const returns: boolean = branch.returns && (isResult || branch.kind === "function");
        // A child whose compensation fails stops its parent, which then starts nothing but its last steps.
        const goesOn = at === 0 || !this.#hasUndoFailed;
        const isReached = {
          ...{ result: goesOn && isResult, catch: goesOn && !(isResult && returns), finally: true },
          ...{ hook: at === 0 && !isResult, onFailure: !returns },
        };
        const isDue =
          branch.refund && isReached[branch.refund.at] && !this.keptRefunds.has(branch.name);
        const left = this.#refundedBy(`${branch.name} ${branch.path}`).find((one) =>
          this.held.has(one),
        );
        if (isDue && left) this.faults.push(`the refund of ${branch.name} has left ${left}`);
        if (branch.isOptional) break;
        isResult = returns;
      }
    }
  }

  #faultOf(verb: Request["verb"], resource: Resource): Outage["fault"] | undefined {
    if (verb === "undo" && this.#isUndoDown) {
      [this.#isUndoDown, this.#hasUndoFailed] = [false, true];
      return "refused";
    }
    if (verb !== "take") return undefined;
    this.requested.set(resource, this.requested.get(resource) ?? false);
    const at = this.#outages.findIndex((one) => one.resource === resource);
    // The service does not decline what it has granted already.
    if (at < 0 || (this.#outages[at]?.fault === "declined" && this.held.has(resource)))
      return undefined;
    const outages = this.#outages.splice(at, 1);
    this.failures.push(...outages);
    return outages[0]?.fault;
  }

  #refund(place: string): void {
    const isRacing = branchesAround(this.#root, place).some(({ isParallel }) => isParallel);
    for (const one of this.#refundedBy(place))
      if (this.held.delete(one) && isRacing) this.#raced.add(one);
  }

  #take(resource: Resource): void {
    if (!this.allowed.delete(resource) && this.held.has(resource))
      this.faults.push(`taken twice: ${resource}`);
    const missing = this.#wanted
      .slice(0, this.#wanted.indexOf(resource))
      .filter((one) => !relationOf(this.#root, one, resource).areParallel && !this.#raced.has(one))
      .find((one) => !this.held.has(one) && this.#needs(resource, one));
    if (missing !== undefined) this.faults.push(`taken too early: ${resource} without ${missing}`);
    this.held.add(resource);
    this.requested.set(resource, true);
  }

  /**
   * What the refund of a branch releases. That is nothing if the branch's work is complete, as for a `finally` after a success. It is never the
   * work of a sibling item, nor anything that the run needs when it goes on after an optional step or beside a parallel one.
   */
  #refundedBy(place: string): Resource[] {
    const around = branchesAround(this.#root, place);
    const [{ name, path, refund } = { ...this.#root, path: "" }] = around;
    const own = this.below(name, path);
    const isMissing = (one: Resource) =>
      this.failures.some(({ resource }) => resource === one) || !this.held.has(one);
    const isComplete = !own.some((one) => isMissing(one) && this.#needs(`${name} ${path}`, one));
    if (isComplete || refund?.releases === "nothing") return [];
    if (refund?.releases === "own" || around.some(({ isParallel }) => isParallel)) return own;
    const scope = around.find(({ isOptional }) => isOptional);
    return this.below(scope?.name ?? "", scope?.path ?? "")
      .filter((one) => own.includes(one) || !relationOf(this.#root, one, place).areSiblingItems)
      .slice(0, refund?.releases === "first" ? 1 : undefined);
  }

  /** Whether a request depends on a resource. A resource in an optional step is needed only inside that step. */
  #needs(request: string, resource: Resource): boolean {
    const scope = branchesAround(this.#root, resource).find(({ isOptional }) => isOptional);
    const isInside =
      !scope || (request.startsWith(scope.name) && request.includes(` ${scope.path}`));
    return isInside && !this.waived.has(resource);
  }
}
