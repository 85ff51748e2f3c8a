/** Edits and rollbacks of a generated `durable` function, judged by its records alone: the past is closed, and nothing else pauses. */
import * as plans from "../../../torture/src/effects/order-plan.ts";
import type { MemorySite } from "./memory-site.ts";

interface Stage {
  readonly site: MemorySite;
  readonly faults: string[];
  readonly events: string[];
}

export class Deployments {
  readonly #story: Stage;
  readonly #draw: plans.Draw;
  readonly #original: plans.OrderPlan;
  #edit: { kind: plans.Edit; id: string; plan: plans.OrderPlan; generation: number } | undefined;
  /** Until when the latest deployment has time to end a pause. */
  #mended: number | undefined;

  constructor(story: Stage, draw: plans.Draw) {
    [this.#story, this.#draw, this.#original] = [story, draw, story.site.plan];
  }

  /** Deploys an edit. Later calls roll it back and forth. */
  change(): void {
    const { site, events } = this.#story;
    if (this.#edit !== undefined) {
      // A step without a record cannot show under which name a lost worker has run it.
      if (this.#edit.kind === "rename" && site.root.generation !== this.#edit.generation)
        return site.deploy();
      return this.#toggle("rolled back");
    }
    const payments = (this.#original.generations[site.root.generation - 1] ?? []).flatMap(
      paymentsIn,
    );
    const recorded = payments.filter((id) => this.#firstRecord(id) !== undefined);
    const kind = plans.oneOf<plans.Edit>(
      this.#draw,
      this.#draw(2) === 0 ? plans.DECLARED_EDITS : plans.UNDECLARED_EDITS,
    );
    // Before any other payment, these edits would be another program, whose books are others.
    const targets =
      kind === "rename" || kind === "return" || kind === "check" ? recorded : payments;
    const id = targets[this.#draw(Math.max(1, targets.length))];
    if (id === undefined) return site.deploy();
    this.#edit = {
      kind,
      id,
      plan: plans.edited(this.#original, kind, id),
      generation: site.root.generation,
    };
    this.#toggle(kind);
    events.push(id);
  }

  /** Call it in each turn. An operator answers a pause with the other code. */
  watch(pause: string | undefined): void {
    const { site, faults } = this.#story;
    this.#requireClosedPast();
    if (pause === undefined) return void (this.#mended = undefined);
    // Its next probe comes within a few seconds.
    if (site.nowMs < (this.#mended ?? 0)) return;
    this.#mended = site.nowMs + 2 * (site.root.state.function?.probe?.intervalMs ?? 0) + 2_000;
    const { kind, id = "" } = this.#edit ?? {};
    const isRolledBack = this.#story.events.includes("rolled back");
    const hasRecord = site.root.records.some(({ name }) => name === id);
    const hasCause =
      isRolledBack || (plans.UNDECLARED_EDITS.some((one) => one === kind) && hasRecord);
    if (!hasCause || site.root.pause === undefined)
      return void faults.push(`paused without a cause: ${pause}`);
    this.#toggle("paused");
  }

  /** The records that an undeclared edit has met are gone after a retry, so it would be another program. */
  ended(): void {
    const { kind } = this.#edit ?? {};
    this.#requireClosedPast();
    if (kind !== "rename" && kind !== "return" && kind !== "check") return;
    this.#story.site.deploy(this.#original);
    this.#edit = undefined;
  }

  /** Deploys the other code, if the edit is undeclared. @returns whether it is */
  leaveUndeclared(): boolean {
    const { kind } = this.#edit ?? {};
    // The code before a rename declares nothing about the new name.
    const isRenamedBack = kind === "declared rename" && this.#story.site.plan === this.#original;
    const isUndeclared = isRenamedBack || plans.UNDECLARED_EDITS.some((one) => one === kind);
    if (isUndeclared) this.#toggle("rolled back");
    return isUndeclared;
  }

  #requireClosedPast(): void {
    const { kind, id = "" } = this.#edit ?? {};
    if (kind === undefined || this.#story.faults.length > 0) return;
    const added = this.#firstRecord(
      kind.endsWith("rename") ? `${id} renamed` : `added ${kind}`,
      true,
    );
    const recorded = this.#firstRecord(id);
    // A retry can repeat the added step before a later one whose result it keeps.
    const isRepeat = this.#story.site.root.records.some(
      ({ name, state, number }) =>
        name === `added ${kind}` && state === "succeeded" && number < (recorded ?? 0),
    );
    if (added !== undefined && recorded !== undefined && recorded < added && !isRepeat)
      this.#story.faults.push(`started in the past: ${kind} before ${id}`);
  }

  /** Its number, since the step's latest reset. @param hasBegun only one that shows a start */
  #firstRecord(step: string, hasBegun = false): number | undefined {
    const own = this.#story.site.root.records.filter(({ name }) => name === step);
    const live = own.slice(own.findLastIndex(({ state }) => state === "reset") + 1);
    return live.find(({ state }) => !hasBegun || (state !== "cancelled" && state !== "due"))
      ?.number;
  }

  #toggle(event: string): void {
    const { site, events } = this.#story;
    events.push(event);
    site.deploy(site.plan === this.#original ? this.#edit?.plan : this.#original);
  }
}

/** Those that `edited` reaches. */
function paymentsIn(one: plans.Statement): string[] {
  if ("branches" in one) return one.branches.flat().flatMap(paymentsIn);
  if ("body" in one && one.kind !== "child") return one.body.flatMap(paymentsIn);
  return one.kind === "pay" ? [one.id] : [];
}
