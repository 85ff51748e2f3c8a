/** A shop's services and its laws. It knows nothing of Baton: only requests, their keys, and whether the order was reported as done. */

export interface Request {
  readonly verb: "take" | "release" | "list";
  /** Such as `lock`, `charge`, `ship` or a payee. */
  readonly what: string;
  /** By which an operator looks it up. */
  readonly reference: string;
  /** The service applies each reference once. */
  readonly isKeyed: boolean;
}

export interface Response {
  readonly value?: unknown;
  readonly fault?: "refused" | "lost" | undefined;
}

export const PAYEES = ["ann", "bob", "cy"];

export class Business {
  readonly faults: string[] = [];
  readonly log: string[] = [];
  outages = new Map<string, Response["fault"]>();
  /** The order in which the next list comes. */
  payees = PAYEES;
  readonly #wanted: readonly string[];
  /** References of what is taken, and not released. */
  readonly #held = new Map<string, string>();
  readonly #applied = new Map<string, Request>();

  /** @param wanted what a complete order takes */
  constructor(wanted: readonly string[]) {
    this.#wanted = wanted;
  }

  serve(request: Request): Response {
    const { verb, what, reference, isKeyed } = request;
    const fault = verb === "take" ? this.outages.get(what) : undefined;
    if (isKeyed && verb !== "list" && this.#applied.has(reference))
      return { fault: fault && "lost" };
    if (fault === "refused") return { fault };
    this.#applied.set(reference, request);
    this.log.push(`${verb} ${what}`);
    if (verb === "list") return { value: this.payees.filter((one) => !this.#held.has(one)) };
    if (verb === "release") this.#held.delete(what);
    else this.#take(what, reference);
    return { fault };
  }

  /** What an operator finds at the service. */
  lookUp(reference: string): "held" | "absent" | "release" | "list" {
    const { verb = "take", what = "" } = this.#applied.get(reference) ?? {};
    if (verb !== "take") return verb;
    return this.#held.get(what) === reference ? "held" : "absent";
  }

  /** The order was reported as done. */
  audit(): void {
    for (const what of this.#wanted)
      if (what !== "lock" && !this.#held.has(what)) this.faults.push(`done without: ${what}`);
    if (this.#held.has("lock")) this.faults.push("lock never released");
  }

  #take(what: string, reference: string): void {
    const lacks = (other: string) => this.#wanted.includes(other) && !this.#held.has(other);
    if (this.#held.has(what)) this.faults.push(`twice: ${what}`);
    if (what === "ship" && lacks("charge")) this.faults.push("shipped unpaid");
    if (["ship", "wire", ...PAYEES].includes(what) && lacks("lock"))
      this.faults.push(`outside of its lock: ${what}`);
    this.#held.set(what, reference);
  }
}
