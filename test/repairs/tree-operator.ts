/** An operator who repairs a generated tree, and answers each question from the books of its services. */
import { BatonError, type Client, type RetryDecision } from "@baton/sdk";

import type { TreeBooks } from "./tree-books.ts";
import { isRepeated, lineTo, type Branch, type Request } from "./tree-plan.ts";

/** The operator gives up on a repair that needs more dry runs than this. */
const PLANS_MAX = 30;

export interface Call extends Request {
  jobId: string;
  /** The job's run, and the runs above it. */
  runIds: string[];
}

/** What the operator can look at. */
export interface Scene {
  root: Branch;
  books: TreeBooks;
  calls: Call[];
}

export interface Habits {
  /** If all answers are the same, the operator sends them as `*`. */
  usesPattern: boolean;
  /** The operator sends the repair count with the answers. */
  usesCount: boolean;
}

/** Repairs a run once, by a retry or a rerun. The operator makes dry runs until every question has an answer, and then sends the repair. */
export class AnsweredRepair {
  readonly #scene: Scene;
  readonly #id: string;
  readonly #rerunStep: string | undefined;
  readonly #answers = new Map<string, RetryDecision["answer"]>();
  /** The steps of functions for which the answer `happened` needs a result. */
  readonly #resultNames = new Set<string>();
  /** The refusals that have advised `again` for a step only if nothing in it was refunded without a question. */
  readonly #conditions = new Map<string, string>();
  #repairCount = 0;

  constructor(scene: Scene, id: string, rerunStep?: string) {
    [this.#scene, this.#id, this.#rerunStep] = [scene, id, rerunStep];
  }

  /** @returns the refusal */
  async send(
    { runs }: Pick<Client, "runs">,
    { usesPattern, usesCount }: Habits,
  ): Promise<string | undefined> {
    const refusal = await this.#answerQuestions(runs);
    if (refusal !== undefined) return refusal;
    const { books } = this.#scene;
    const [id, step] = [this.#id, this.#rerunStep];
    const repair = (decisions: RetryDecision[]) => {
      const hasCount = usesCount && decisions.length > 0;
      const options = { decisions, ...(hasCount && { repairCount: this.#repairCount }) };
      books.log.push(`> ${step ? `rerun ${step}` : "retry"} ${JSON.stringify(options)}`);
      return refusalOf(step ? runs.rerun(id, step, undefined, options) : runs.retry(id, options));
    };
    books.beginRepair();
    for (const [name, answer] of this.#answers)
      if (answer === "again") books.allowOldKeys(this.#resourcesOf(name));
    const [answer, ...others] = new Set(this.#answers.values());
    const fitsPattern = answer !== undefined && others.length + this.#resultNames.size === 0;
    // Some questions take only a full name, so a refused pattern is no fault.
    if (usesPattern && fitsPattern && !(await repair([{ step: "*", answer }]))) return undefined;
    return repair(this.#decisions());
  }

  /** Makes dry runs until no question is left. @returns the refusal */
  async #answerQuestions(runs: Client["runs"]): Promise<string | undefined> {
    const [id, step] = [this.#id, this.#rerunStep];
    for (let planCount = 0; planCount < PLANS_MAX; planCount += 1) {
      const options = { decisions: this.#decisions() };
      const planning = step ? runs.planRerun(id, step, options) : runs.planRetry(id, options);
      const refusal = await refusalOf(planning);
      if (refusal !== undefined) {
        this.#scene.books.log.push(`> dry run ${JSON.stringify(options)}: ${refusal}`);
        if (this.#followAdvice(refusal)) continue;
        return refusal;
      }
      const { steps, repairCount } = await planning;
      this.#repairCount = repairCount;
      const asked = steps.filter(({ action }) => action === "decide");
      if (asked.length === 0) return this.#unmetCondition();
      for (const one of asked) this.#answers.set(one.step, this.#answerTo(one.step));
    }
    return "The questions do not end.";
  }

  /** A loop repeats its earlier iterations in one way, so no answer is true if only some of them were refunded. @returns that refusal */
  #unmetCondition(): string | undefined {
    const { root, books } = this.#scene;
    const renewed = [...this.#answers].flatMap(([step, answer]) =>
      answer === "not_happened" ? this.#resourcesOf(step) : [],
    );
    const isLost = (one: string) => books.refunded.has(one) && !renewed.includes(one);
    const isLoop = (step: string) => lineTo(root, step.split("@")[0] ?? "").at(-1)?.kind === "loop";
    return this.#conditions
      .entries()
      .find(([step]) => isLoop(step) && this.#resourcesOf(step).some(isLost))?.[1];
  }

  #decisions(): RetryDecision[] {
    return [...this.#answers].map(([step, answer]) => {
      const hasResult = answer === "happened" && this.#resultNames.has(step.split("@")[0] ?? "");
      return { step, answer, ...(hasResult && { result: null }) };
    });
  }

  /** A reaction may always run again. If a step has lost only a part of its resources, the plan asks about that part separately. */
  #answerTo(step: string): RetryDecision["answer"] {
    if (step.startsWith("after_")) return "again";
    const isHeld = this.#resourcesOf(step).some((one) => this.#scene.books.held.has(one));
    return isHeld ? "happened" : "not_happened";
  }

  /** The resources of a step, in the iteration or item in which its run has last worked. */
  #resourcesOf(step: string): string[] {
    const { root, books, calls } = this.#scene;
    const [name = "", runId = this.#id] = step.split("@");
    const { path = "" } =
      calls.findLast(
        (one) => one.verb === "take" && one.name.startsWith(name) && one.runIds.includes(runId),
      ) ?? {};
    const depth = lineTo(root, name).slice(0, -1).filter(isRepeated).length;
    return books.below(name, path.slice(0, 2 * depth));
  }

  /** @returns whether the reaction of a succeeded item has released nothing that is still missing */
  #keepIfHarmless(reaction: string): boolean {
    this.#answers.set(reaction, "happened");
    const { books } = this.#scene;
    const name = /^after_(n\d)/.exec(reaction)?.[1] ?? "n";
    return !books.below(name, "").some((one) => books.refunded.has(one));
  }

  /** @returns whether the refusal has said what to change */
  #followAdvice(refusal: string): boolean {
    const [, withoutResult] = /Give the result of (\w+)/.exec(refusal) ?? [];
    const [, replaced] = /continues no step "(.*?)"/.exec(refusal) ?? [];
    const [, unkept] = /Step (\S+) cannot be kept/.exec(refusal) ?? [];
    const [, reaction] = /If (\S+) has reversed nothing/.exec(refusal) ?? [];
    if (reaction !== undefined) return this.#keepIfHarmless(reaction);
    if (withoutResult !== undefined) this.#resultNames.add(withoutResult);
    if (replaced !== undefined) this.#answers.delete(replaced);
    if (unkept !== undefined) this.#answers.set(unkept, "again");
    if (unkept !== undefined && refusal.includes("only if each reversed step"))
      this.#conditions.set(unkept, refusal);
    return (withoutResult ?? replaced ?? unkept) !== undefined;
  }
}

/** @returns undefined if the repair is accepted */
export function refusalOf(repair: Promise<unknown>): Promise<string | undefined> {
  return repair.then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof BatonError && error.code === "change_refused") return error.message;
      throw error;
    },
  );
}
