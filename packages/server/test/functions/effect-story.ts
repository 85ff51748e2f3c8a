/** One generated story: a function, and the commands, kills and deployments that hit it. The bank audits each of its ends. */
import {
  audit,
  auditAnswers,
  decideAtPause,
  decideByBooks,
} from "../../../torture/src/effects/bank.ts";
import * as plans from "../../../torture/src/effects/order-plan.ts";
import { RefusedChange } from "../../src/workflows/runs/domain/decision.ts";
import type { RetryDecision } from "../../src/workflows/runs/domain/retry-plan.ts";
import { Deployments } from "./deployments.ts";
import type { MemoryRun } from "./memory-server.ts";
import { MemorySite, type Foreign } from "./memory-site.ts";
import { storyReport } from "./story-report.ts";
import { approvalSignal } from "../../src/workflows/definitions/domain/approval-signal.ts";

const TURNS_MAX = 20_000;
const RETRIES_MAX = 4;

export class Story {
  readonly site: MemorySite;
  readonly faults: string[] = [];
  /** What has happened, for reports and for the coverage of the generator. */
  readonly events: string[] = [];
  readonly #draw: plans.Draw;
  readonly #plan: plans.OrderPlan;
  /** All code that has been in force. */
  readonly #deployed = new Set<plans.OrderPlan>();
  readonly #sent = new Map<string, number>();
  readonly #deployments: Deployments;

  constructor(draw: plans.Draw, plan = plans.generatePlan(draw, draw(2) === 1), foreign?: Foreign) {
    this.#draw = draw;
    this.#plan = plan;
    this.site = new MemorySite(plan, draw, foreign);
    this.#deployments = new Deployments(this, draw);
  }

  async play(): Promise<this> {
    const { site } = this;
    using stack = new DisposableStack();
    stack.use(site.ownTime());
    await this.#runToEnd(this.#draw(4));
    for (let count = 0; count < RETRIES_MAX && this.faults.length === 0; count += 1) {
      site.hasOutage &&= count === 0 && this.#draw(4) === 3;
      if (this.#draw(3) === 2) await this.#undo();
      if (site.root.end?.state === "succeeded" || this.faults.length > 0) break;
      site.entries.push({ kind: "retried" });
      if (!this.#retry()) break;
      await this.#runToEnd(count === 0 ? this.#draw(2) : 0);
    }
    site.deploy();
    return this;
  }

  /** Explains its faults, or some of them. */
  report(faults: readonly string[] = this.faults): string {
    const { events, site } = this;
    const edits = [...this.#deployed].filter((plan) => plan !== this.#plan);
    return storyReport({ plan: this.#plan, edits, faults, events, entries: site.entries });
  }

  #retry(): boolean {
    const { root, entries } = this.site;
    const retry = () => {
      const decisions: RetryDecision[] = [];
      // An answer that repeats a step can raise a question about a random value.
      for (let open = root.questions(); open.length > 0; open = root.questions(decisions))
        for (const { result, ...one } of decideByBooks(entries, open))
          decisions.push({ ...one, result: result && JSON.stringify(result) });
      root.retry(decisions);
    };
    if (this.#command("retried", retry)) return true;
    if (this.events.at(-1)?.includes("could repeat")) this.faults.push("asked twice");
    return false;
  }

  /** After a retry, another failure or winner can lead the function past an effect. Its operator lets it go on. */
  #acceptBypassed(run: MemoryRun): void {
    const { step: held = "", isHeld } = run.state.function?.asked ?? {};
    if (isHeld === true && run.pause !== undefined) {
      this.events.push(`held ${held}`);
      return void run.decide({
        kind: "retried",
        isAnswer: true,
        decisions: [decideAtPause(held, true)],
      });
    }
    const [, step] = /--happened "(.*)"/.exec(run.pause ?? "") ?? [];
    if (step === undefined || /starts \S+ renamed|step \S+ renamed/.test(run.pause ?? "")) return;
    this.events.push(`bypassed ${step}`);
    run.decide({ kind: "retried", decisions: [decideAtPause(step, false)] });
  }

  /** @param isRepeat under the other code, since an undeclared edit keeps the function from reaching the step */
  async #undo(isRepeat = false): Promise<void> {
    const { root, hasOutage } = this.site;
    const { step: name } = root.state.unresolved?.find(({ canUndo }) => canUndo) ?? {};
    const hadSucceeded = root.end?.state === "succeeded";
    const undo = () => root.decide({ kind: "resolved", action: "undo", name: name ?? "" });
    if (name === undefined || !this.#command("resolved", undo)) return;
    this.site.entries.push({ kind: "undo" });
    await this.#runToEnd(0);
    const left = root.state.unresolved?.find(({ step }) => step === name);
    if (!hasOutage && left !== undefined && !left.advice?.startsWith("byKey has run")) {
      if (!isRepeat && this.#deployments.leaveUndeclared()) return this.#undo(true);
      this.faults.push(`undo had no effect: ${name}`);
    }
    if (hadSucceeded !== (root.end?.state === "succeeded"))
      this.faults.push("undo changed the end");
  }

  async #runToEnd(incidentCount: number): Promise<void> {
    const { site, faults } = this;
    const moments = Array.from({ length: incidentCount }, () =>
      this.#draw(40 * (1 + this.#draw(6))),
    );
    for (let turn = 0; site.delayedCount > 0 || site.runs.some(({ end }) => !end); turn += 1) {
      if (faults.length > 0) return;
      if (turn === TURNS_MAX) return void faults.push(`stuck: ${site.root.pause}`);
      if (moments.includes(turn) && site.root.end === undefined) this.#incident();
      this.#deployed.add(site.plan);
      if (turn % 16 === 15) site.runs.forEach((run) => this.#answer(run));
      site.runs.forEach((run) => this.#acceptBypassed(run));
      const { pause } = site.runs.find((run) => run.pause !== undefined) ?? {};
      this.#deployments.watch(pause);
      await site.turn();
    }
    if (
      // An undo ends the run again with its earlier error.
      this.events.at(-1) !== "resolved" &&
      site.runs.some(({ end }) => /recorded step|no longer/.test(end?.error?.message ?? ""))
    )
      faults.push("mismatch without a cause");
    this.events.push(`${site.root.end?.state}`);
    faults.push(...site.streams.faults);
    this.#deployments.ended();
    if (site.root.state.unresolved?.some(({ advice, reason }) => !advice && reason !== "not_run"))
      faults.push("unresolved without advice");
    for (const { end } of site.runs)
      if (end?.error?.code === "invalid_argument") faults.push(`misuse: ${end.error.message}`);
    faults.push(...audit(site.entries, site.runs.map(endedOrder)));
    if (this.#plan.hasMessages)
      faults.push(...(await auditAnswers(endedOrder(site.root).beliefs, site.root)));
  }

  #incident(): void {
    const { site } = this;
    const kind = plans.oneOf(this.#draw, [
      "kill",
      "kill",
      "cancel",
      "cancel",
      "edit",
      "edit",
      "force",
    ]);
    this.events.push(kind);
    if (kind === "kill") return site.deploy();
    if (kind === "edit") return this.#deployments.change();
    for (let count = this.#draw(2); count >= 0; count -= 1)
      site.root.tell({ kind: "cancelled", reason: "no", isForced: kind === "force" || undefined });
  }

  #answer(run: MemoryRun): void {
    const waits = Object.values(run.state.function?.waits ?? {});
    const { kind, name = "", target = "main" } = waits[this.#draw(waits.length + 1)] ?? {};
    const key = `${run.id} ${kind === "approval" ? name : target}`;
    const count = (this.#sent.get(key) ?? 0) + 1;
    const isEarly = kind === undefined && count <= 2 && this.#draw(4) === 3;
    if (run.end !== undefined || (kind !== "signal" && kind !== "approval" && !isEarly)) return;
    this.#sent.set(key, count);
    if (kind !== "approval") return run.tell({ kind: "signalled", signal: target, payload: count });
    if (count > 1) this.faults.push(`approval lost: ${name}`);
    run.tell({ kind: "signalled", signal: approvalSignal(name), payload: { isApproved: true } });
  }

  #command(kind: string, give: () => unknown): boolean {
    try {
      give();
    } catch (error) {
      if (!(error instanceof RefusedChange)) throw error;
      this.events.push(`refused: ${error.message}`);
      return false;
    }
    this.events.push(kind);
    return true;
  }
}

function endedOrder({ id, generation, end, state, isCutShort }: MemoryRun) {
  return {
    ...{ id, generation, isCutShort, state: end?.state ?? "", errorCode: end?.error?.code },
    beliefs: JSON.parse(end?.output ?? "null") ?? undefined,
    unresolvedKeys: (state.unresolved ?? []).map(({ idempotencyKey }) => idempotencyKey),
  };
}
