/**
 * An operator who repairs a generated tree. The operator answers from the services' books, and only what a dry run asks. The exceptions
 * are facts that Baton cannot know: a refund by hand, and that a declined request has had no effect.
 */
import { BatonError, type Client, type RetryDecision, type RetryPlan } from "@baton/sdk";

import type { TreeBooks } from "./tree-books.ts";
import { lineTo, type Branch, type Resource } from "./tree-plan.ts";

/** The operator gives up on a repair that needs more dry runs than this. */
const PLANS_MAX = 40;

type Question = RetryPlan["questions"][number];
type Answer = RetryDecision["answer"];

export interface Habits {
  /** The answer for a resource that is held, and for a refund that has run. */
  forHeld: "happened" | "keep" | "again";
  forRefund: "happened" | "keep" | "again";
  /** The operator sends one of the answers as `*`. */
  usesPattern: boolean;
}

export interface Repair {
  kind: "retry" | "rerun" | "skip" | "restart";
  runId: string;
  step?: string;
  input?: unknown;
}

/** A request for a resource, with its job's run and the runs above it. */
export interface Call {
  resource: Resource;
  jobId: string;
  runIds: string[];
}

export class TreeOperator {
  readonly calls: Call[] = [];
  /** The resources whose absence the operator states without being asked. */
  readonly toTell = new Set<Resource>();
  readonly #runs: Client["runs"];
  readonly #root: Branch;
  readonly #books: TreeBooks;

  constructor({ runs }: Client, root: Branch, books: TreeBooks) {
    [this.#runs, this.#root, this.#books] = [runs, root, books];
  }

  /** Makes dry runs until every question has an answer, and sends the repair. @returns the last plan, or the refusal */
  async repair(repair: Repair, habits: Habits): Promise<RetryPlan | string> {
    const books = this.#books;
    const { plan, send } = this.#commandsOf(repair);
    const asked = new Map<string, Question & { resources: Resource[] }>();
    /** The answers that follow the advice of a refusal. */
    const advised = new Map<string, Answer>();
    const answers = () =>
      [...asked.values()].map((one) => ({
        ...one,
        answer: advised.get(one.step) ?? this.#answerTo(one, one.resources, habits, repair),
      }));

    let { usesPattern } = habits;

    for (let count = 0; count < PLANS_MAX; count += 1) {
      const given = answers();
      const decisions = decisionsOf(given, usesPattern);
      const said = `> ${repair.kind} ${repair.step ?? repair.runId.slice(-4)}: ${decisions.map(({ step, answer }) => `${step.replace(/@.{32}/, "@")} ${answer}`).join(", ")}`;
      const found = await orRefusal(plan({ decisions }));
      if (typeof found === "string") {
        books.log.push(`${said}\n  refused: ${found}`);
        const [, unkept] = /^Step (.+?) (?:cannot be kept|has finished work)/.exec(found) ?? [];
        const [, fixed] = /cannot repeat (.+?)\. If its effect is missing/.exec(found) ?? [];
        const name = unkept ?? fixed ?? "none";
        // The refusal may name the step whose children have the questions.
        const isMeant = (step: string) =>
          asked.has(name)
            ? step === name
            : step.replace("refund_", "").startsWith(name.split("@")[0] ?? "");
        const meant = [...asked.values()].filter(({ step }) => isMeant(step));
        if (meant.length === 0) return found;
        for (const { step, resources } of meant) {
          this.byHand(fixed ? "restore" : "reverse", resources);
          advised.set(step, fixed ? "happened" : resources.length === 0 ? "again" : "reversed");
        }
        continue;
      }

      const countBefore = asked.size;
      for (const question of found.questions.filter(({ step }) => !asked.has(step))) {
        const resources = await this.resourcesOf(question, repair.runId);
        const isUnknown = resources.some((one) => this.toTell.has(one) && !books.held.has(one));
        if (question.answer !== undefined || !(question.isRequired || isUnknown)) continue;
        // No answer is true of a loop that is partly refunded, so the operator reverses the rest.
        if (resources.some((one) => !books.held.has(one))) this.byHand("reverse", resources);
        asked.set(question.step, { ...question, resources });
      }
      if (asked.size > countBefore) continue;
      // Some answers count only with a full name.
      if (usesPattern && found.steps.some(({ action }) => action === "decide")) {
        usesPattern = false;
        continue;
      }

      const named = repair.kind === "rerun" ? books.below(repair.step ?? "", "") : [];
      const again = given.flatMap(({ answer, resources }) => (answer === "again" ? resources : []));
      for (const one of [...named, ...again]) if (books.held.has(one)) books.allowed.add(one);
      for (const { step, answer } of given)
        if (answer === "keep") books.keptRefunds.add(/^refund_(n\d*)/.exec(step)?.[1] ?? "");
      books.log.push(said);
      const { repairCount, questionsId } = found;
      const checks = { repairCount, ...(questionsId && { questionsId }) };
      const refusal = await orRefusal(send({ decisions, ...checks }));
      if (typeof refusal === "string")
        books.faults.push(`only the dry run was accepted: ${refusal}`);
      return refusal ?? found;
    }
    return "The questions do not end.";
  }

  /** Changes the books without Baton. */
  byHand(action: "reverse" | "restore", resources: Resource[]): void {
    const { held, log } = this.#books;
    for (const one of resources.filter((own) => held.has(own) === (action === "reverse"))) {
      log.push(`> ${action} ${one} by hand`);
      if (action === "restore") held.add(one);
      else held.delete(one);
    }
  }

  factOf(resources: Resource[]): "happened" | "reversed" | "never_happened" {
    const { held, requested } = this.#books;
    if (resources.every((one) => held.has(one))) return "happened";
    const isUntouched = resources.length === 1 && requested.get(resources[0] ?? "") === false;
    return isUntouched ? "never_happened" : "reversed";
  }

  /** What a question is about: the resource of its key, or what its step has requested in the latest item or iteration of its run. */
  async resourcesOf({ step, idempotencyKey }: Question, topId: string): Promise<Resource[]> {
    const books = this.#books;
    const [name = "", runId = topId] = step.split("@");
    if (name.startsWith("refund_") || name.startsWith("stop_")) return [];
    const ofKey = books.resourceOfKey.get(idempotencyKey ?? "");
    if (ofKey !== undefined) return [ofKey];
    const run = await this.#runs.get<{ node: Branch }>(runId);
    const own =
      name === "(earlier generations)" ? `${(run.input as { node: Branch }).node.name}0` : name;
    const { resource = "" } =
      this.calls.findLast((one) => one.resource.startsWith(own) && one.runIds.includes(runId)) ??
      {};
    const [parent, self] = lineTo(this.#root, resource).slice(own.length - 2);
    const all = books.below(own, parent?.path ?? "").filter((one) => books.requested.has(one));
    // The steps of a loop's unfinished iteration have questions of their own.
    const { state = "" } = run.steps.find((one) => one.name === name) ?? {};
    const isUnfinished = self?.node.kind === "loop" && ["failed", "cancelled"].includes(state);
    return isUnfinished ? all.filter((one) => !one.includes(` ${self.path}`)) : all;
  }

  #answerTo(
    { step, danger }: Question,
    resources: Resource[],
    habits: Habits,
    { kind }: Repair,
  ): Answer {
    // If the run has come to a refund again, there is something new to refund.
    if (step.startsWith("refund_") && danger === "reused_result") return "again";
    if (danger === "not_reached") return "happened";
    if (step.startsWith("refund_")) return kind === "restart" ? "again" : habits.forRefund;
    const fact = this.factOf(resources);
    if (fact !== "happened" || kind === "skip") return fact;
    return kind === "restart" ? "again" : habits.forHeld;
  }

  #commandsOf({ kind, runId, step = "", input }: Repair) {
    const runs = this.#runs;
    type Options = { decisions: RetryDecision[] };
    const commands = {
      retry: {
        plan: (options: Options) => runs.planRetry(runId, options),
        send: (options: Options) => runs.retry(runId, options),
      },
      rerun: {
        plan: (options: Options) => runs.planRerun(runId, step, options),
        send: (options: Options) => runs.rerun(runId, step, undefined, options),
      },
      skip: {
        plan: (options: Options) => runs.planSkip(runId, step, options),
        send: (options: Options) => runs.skip(runId, step, options),
      },
      restart: {
        plan: (options: Options) => runs.planRestart(runId, input, options),
        send: (options: Options) => runs.restart(runId, input, options),
      },
    };
    return commands[kind];
  }
}

function decisionsOf(
  answers: (Question & { answer: Answer })[],
  usesPattern: boolean,
): RetryDecision[] {
  const common = usesPattern ? answers.at(-1)?.answer : undefined;
  const named = answers.flatMap(({ step, answer, result, isRequired }): RetryDecision | [] => {
    if (answer === "happened" && result !== undefined)
      return { step, answer, result: { ok: true } };
    return answer === common && isRequired ? [] : { step, answer };
  });
  return common && named.length < answers.length
    ? [...named, { step: "*", answer: common }]
    : named;
}

/** @returns the result of a call, or the message of its refusal */
export function orRefusal<Result>(call: Promise<Result>): Promise<Result | string> {
  return call.catch((error: unknown) => {
    if (error instanceof BatonError && error.code === "change_refused") return error.message;
    throw error;
  });
}
