/** The services that a generated tree calls, and their laws. They know nothing of Baton: only requests and idempotency keys. */
import { lineTo, resourcesOf, type Branch, type Request } from "./tree-plan.ts";

/** The first request for a resource fails. A `lost` request takes effect, and only its response is lost. */
export interface Outage {
  resource: string;
  fault: "refused" | "lost";
}

export class TreeBooks {
  readonly faults: string[] = [];
  readonly log: string[] = [];
  readonly held = new Set<string>();
  readonly outages: Outage[];
  /** The resource of the latest request since the last repair, if that request has failed. */
  failed: string | undefined;
  /** Since the last repair, a resource has been taken that had never been taken before. */
  hasAdvanced = false;
  readonly #root: Branch;
  readonly #wanted: string[];
  readonly #keys = new Set<string>();
  readonly #everHeld = new Set<string>();
  readonly #allowed = new Set<string>();
  /** The resources whose responses were lost. */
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
    if (verb === "take") this.failed = fault && resource;
    if (fault === "refused") return fault;
    this.#keys.add(key);
    if (verb === "take") this.#take(resource, isSeen);
    else if (!isSeen) for (const one of this.#releasedBy(verb, name, path)) this.held.delete(one);
    // Only a repetition under the same key can find out what has become of a lost request.
    if (fault === "lost" && kind !== "once") this.#repeatable.add(resource);
    return fault;
  }

  /** The operator has asked for these resources to be requested once more, even if they are held. */
  allow(resources: string[]): void {
    for (const one of resources) this.#allowed.add(one);
  }

  beginRepair(): void {
    [this.failed, this.hasAdvanced] = [undefined, false];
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
    const earlier = this.#wanted.slice(0, this.#wanted.indexOf(resource));
    const missing = this.#firstMissing(earlier, resource);
    if (missing !== undefined) this.faults.push(`taken too early: ${resource} without ${missing}`);
    this.hasAdvanced ||= !this.#everHeld.has(resource);
    for (const set of [this.held, this.#everHeld]) set.add(resource);
  }

  /** A resource in an optional step is needed only by the later resources of that step. */
  #firstMissing(resources: string[], neededBy: string): string | undefined {
    return resources.find(
      (one) => !this.held.has(one) && neededBy.startsWith(this.#optionalStepOf(one) ?? ""),
    );
  }

  /** A reaction releases nothing unless its own run fails, and nothing outside of an optional step. */
  #releasedBy(verb: Request["verb"], name: string, path: string): string[] {
    if (verb === "undo") return [`${name} ${path}`];
    const { failed = "" } = this;
    const optional = this.#optionalStepOf(failed);
    if (verb === "alert" || !failed.startsWith(name) || !name.startsWith(optional ?? "")) return [];
    return verb === "refund" ? this.below(name, path) : this.below(optional ?? "", "");
  }

  #optionalStepOf(resource: string): string | undefined {
    const [, step] = lineTo(this.#root, resource.slice(0, 2));
    return step && "body" in step && step.isOptional ? step.name : undefined;
  }
}
