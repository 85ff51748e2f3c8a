/** The services that a generated tree calls, and their laws. They know nothing of Baton: only requests and idempotency keys. */
import {
  areParallel,
  isRepeated,
  lineTo,
  resourcesOf,
  type Branch,
  type Request,
} from "./tree-plan.ts";

/** The first request for a resource fails. A `lost` request takes effect, and only its response is lost. */
export interface Outage {
  resource: string;
  fault: "refused" | "lost";
}

export class TreeBooks {
  readonly faults: string[] = [];
  readonly log: string[] = [];
  readonly held = new Set<string>();
  /** The resources that a reaction has released, and that were not taken again. */
  readonly refunded = new Set<string>();
  readonly outages: Outage[];
  /** The resources whose requests have failed since the last repair. */
  failed: string[] = [];
  /** Since the last repair, a resource has been taken that had never been taken before. */
  hasAdvanced = false;
  readonly #root: Branch;
  readonly #wanted: string[];
  readonly #keys = new Set<string>();
  readonly #everHeld = new Set<string>();
  readonly #allowed = new Set<string>();
  /** The resources that may be requested again under their old keys. */
  readonly #repeatable = new Set<string>();

  constructor(root: Branch, outages: Outage[]) {
    [this.#root, this.#wanted, this.outages] = [root, resourcesOf(root), [...outages]];
  }

  serve({ verb, name, path }: Request, key: string): Outage["fault"] | undefined {
    const resource = `${name} ${path}`;
    const { kind } = lineTo(this.#root, name).at(-1) ?? {};
    const isSeen = this.#keys.has(key) && kind !== "once";
    const at = verb === "take" ? this.outages.findIndex((one) => one.resource === resource) : -1;
    const [{ fault } = { fault: undefined }] = at < 0 || isSeen ? [] : this.outages.splice(at, 1);
    this.log.push(`${verb} ${resource}${isSeen ? " (old key)" : ""}${fault ? ` ${fault}` : ""}`);
    if (fault !== undefined) this.failed.push(resource);
    if (fault === "refused") return fault;
    this.#keys.add(key);
    if (verb === "take") this.#take(resource, isSeen);
    else if (!isSeen)
      for (const one of this.#releasedBy(verb, name, path))
        if (this.held.delete(one) && verb !== "undo") this.refunded.add(one);
    // Only a repetition under the same key can find out what has become of a lost request.
    if (fault === "lost" && kind !== "once") this.#repeatable.add(resource);
    return fault;
  }

  /** The operator has asked for these resources to be taken once more, even if they are held. */
  allow(resources: string[]): void {
    for (const one of resources) this.#allowed.add(one);
  }

  /** The operator has agreed that these resources are requested again under their old keys. */
  allowOldKeys(resources: string[]): void {
    for (const one of resources) this.#repeatable.add(one);
  }

  beginRepair(): void {
    [this.failed, this.hasAdvanced] = [[], false];
  }

  /** The resources of the node with this name, within one path. */
  below(name: string, path: string): string[] {
    return this.#wanted.filter((one) => one.startsWith(name) && one.includes(` ${path}`));
  }

  /** The tree has been reported as succeeded. */
  audit(): void {
    const missing = this.#firstMissing(this.#wanted, "");
    if (missing !== undefined) this.faults.push(`succeeded without: ${missing}`);
  }

  #take(resource: string, isSeen: boolean): void {
    const isAllowed = this.#allowed.delete(resource) || (isSeen && this.#repeatable.has(resource));
    if (this.held.has(resource) && !isAllowed)
      this.faults.push(`${isSeen ? "requested again unasked" : "taken twice"}: ${resource}`);
    if (isSeen) return;
    const earlier = this.#wanted
      .slice(0, this.#wanted.indexOf(resource))
      .filter((one) => !areParallel(this.#root, one, resource));
    const missing = this.#firstMissing(earlier, resource);
    if (missing !== undefined) this.faults.push(`taken too early: ${resource} without ${missing}`);
    this.hasAdvanced ||= !this.#everHeld.has(resource);
    for (const set of [this.held, this.#everHeld]) set.add(resource);
    this.refunded.delete(resource);
  }

  /** A resource in an optional step is needed only by the later resources of that step. */
  #firstMissing(resources: string[], neededBy: string): string | undefined {
    return resources.find((one) => !this.held.has(one) && this.#needs(neededBy, one));
  }

  /** A reaction releases nothing if its own work is complete, and nothing that an optional step or a parallel one still needs. */
  #releasedBy(verb: Request["verb"], name: string, path: string): string[] {
    if (verb === "undo") return [`${name} ${path}`];
    const own = this.below(name, path);
    const isMissing = (one: string) => !this.held.has(one) || this.failed.includes(one);
    const hasFailed = own.some((one) => isMissing(one) && this.#needs(`${name} ${path}`, one));
    if (verb === "alert" || !hasFailed) return [];
    const isAlone = lineTo(this.#root, name).every((one) => !("body" in one && one.isParallel));
    const scope = this.#optionalStepOf(`${name} ${path}`);
    return verb === "rollback" && isAlone ? this.below(scope.name, scope.path) : own;
  }

  /** Whether a request depends on a resource. That is not so if the resource is in an optional step, and the request is outside that step. */
  #needs(request: string, resource: string): boolean {
    const { name, path } = this.#optionalStepOf(resource);
    return name === "" || (request.startsWith(name) && request.includes(` ${path}`));
  }

  /** The innermost optional step around a resource, in that resource's iteration or item. The name is empty if there is no such step. */
  #optionalStepOf(resource: string): Pick<Request, "name" | "path"> {
    const [name = "", path = ""] = resource.split(" ");
    const line = lineTo(this.#root, name);
    const at = line.findLastIndex((one) => "body" in one && one.isOptional);
    const depth = line.slice(0, Math.max(at, 0)).filter(isRepeated).length;
    return { name: line[at]?.name ?? "", path: path.slice(0, 2 * depth) };
  }
}
