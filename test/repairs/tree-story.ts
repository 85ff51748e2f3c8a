/** Runs a generated tree into its outages, and lets an operator repair it. The operator answers each question from the services' books. */
import { before } from "node:test";

import {
  BatonError,
  createClient,
  Fatal,
  task,
  type Client,
  type PlannedStep,
  type RetryDecision,
} from "@baton/sdk/v2";
import fc from "fast-check";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { TreeBooks, type Outage } from "./tree-books.ts";
import {
  isRepeated,
  lineTo,
  resourcesOf,
  treeFunction,
  trees,
  workflowsOf,
  type Request,
} from "./tree-plan.ts";

export const stories = fc.record({
  root: trees,
  outages: fc.array(
    fc.record({
      /** Counts the resources from the last. */
      at: fc.nat(20),
      fault: fc.constantFrom<Outage["fault"]>("refused", "lost"),
    }),
    { minLength: 1, maxLength: 4 },
  ),
  /** What the operator tries first. If that is refused, or the root has not gone on, the operator retries the root. */
  first: fc.constantFrom(
    "retry the root",
    "retry the root",
    "retry the item",
    "redrive the job",
    "rerun the step",
  ),
  /** If all answers are the same, the operator sends them as `*`. */
  usesPattern: fc.boolean(),
  /** The operator uses a client with the original defaults, and sends the repair count instead of `requireDecisions`. */
  usesCount: fc.boolean(),
});
export type Story = typeof stories extends fc.Arbitrary<infer Value> ? Value : never;

/** Refusals that leave the work to a new run. They stop visibly, and so break no law. */
const DEAD_ENDS = /start a run for the work that is left|is not idempotent/;

/** An operator gives up on a repair that needs more dry runs than this. */
const PLANS_MAX = 30;

interface Call extends Request {
  jobId: string;
  /** The job's run, and the runs above it. */
  runIds: string[];
}

interface Play {
  story: Story;
  books: TreeBooks;
  calls: Call[];
}

export class TreeJudge {
  readonly #baton = new TestedBaton();
  readonly #plays = new Map<string, Play>();
  #client!: Client;

  /** Call it in a suite. */
  constructor() {
    before(async () => {
      this.#client = createClient({ address: this.#baton.server.address });
      this.#baton.cleanup.after(() => this.#client.close());
      const act = task({
        name: "act",
        run: async (request: Request, { job, idempotencyKey }) => {
          const play = this.#plays.get(request.story);
          play?.calls.push({ ...request, jobId: job.id, runIds: await this.#runsAbove(job.id) });
          const fault = play?.books.serve(request, idempotencyKey);
          if (fault !== undefined) throw fault === "lost" ? new Error("Lost.") : new Fatal("No.");
        },
      });
      await this.#baton.worker({ tasks: [act], workflows: [treeFunction(act)] });
    });
  }

  /** @param isPlain the operator is a script that sends no decisions. It may break a law, but only with a warning. */
  async play(story: Story, isPlain = false) {
    const { runs, workflows } = this.#client;
    const name = `tree${this.#plays.size}`;
    const wanted = resourcesOf(story.root).toReversed();
    const outages = story.outages.map(({ at, fault }) => ({
      resource: wanted[at % wanted.length] ?? "",
      fault,
    }));
    const play: Play = { story, books: new TreeBooks(story.root, outages), calls: [] };
    const { books } = play;
    this.#plays.set(name, play);
    const { graphs, workflow, input } = workflowsOf(story.root, name);
    for (const graph of graphs) await workflows.put(graph);
    const { id } = await runs.start(workflow, input);
    let run = await this.#end(id);
    while (run.state === "failed" && books.faults.length === 0) {
      if (books.failed === undefined) {
        // As the manual says, the retry of an `each` runs its other items, and fails again at an item that is in doubt and not idempotent.
        // A plain retry cannot answer for such a step in a child run either, so the parent fails again with the child's error.
        const isExpected =
          (isPlain || books.hasServed) &&
          (isPlain ? DEAD_ENDS : /items, or skip the step/).test(run.error?.message ?? "");
        if (!isExpected)
          books.faults.push(`a repair was accepted, and has not worked: ${run.error?.message}`);
        break;
      }
      if (!(await (isPlain ? this.#repairPlainly(play, id) : this.#repair(play, id)))) break;
      run = await this.#end(id);
    }
    if (run.state === "succeeded") books.audit();
    // A function pauses after a plain retry if it cannot tell an alert from a refund. That retry has a warning.
    if (run.pause !== undefined) books.faults.push(`paused: ${run.pause.reason}`);
    const faults = isPlain && run.warnings.length > 0 ? [] : books.faults;
    const report = [...faults, outline(story.root), ...books.log].join("\n");
    return { faults, report, isRepaired: run.state === "succeeded" };
  }

  /** Waits until a run has ended or has paused itself. */
  async #end(id: string) {
    const { runs } = this.#client;
    await until(async () => {
      const { state, pause } = await runs.get(id);
      return state !== "running" || pause !== undefined;
    });
    return runs.get(id);
  }

  async #runsAbove(jobId: string): Promise<string[]> {
    const ids: string[] = [];
    let id = (await this.#client.getJob(jobId)).runId;
    for (; id; id = (await this.#client.runs.get(id)).parentId) ids.push(id);
    return ids;
  }

  async #repairPlainly({ books }: Play, id: string): Promise<boolean> {
    books.log.push("> retry without decisions");
    books.beginRepair();
    return (await refusalOf(this.#baton.client.runs.retry(id))) === undefined;
  }

  /** @returns whether the root goes on */
  async #repair(play: Play, id: string): Promise<boolean> {
    const { books, calls, story } = play;
    const { jobId = "", runIds: [runId = id] = [] } =
      calls.findLast(({ verb }) => verb === "take") ?? {};
    const runs = await Promise.all(
      (calls.findLast(({ verb }) => verb === "take")?.runIds ?? []).map((one) =>
        this.#client.runs.get(one),
      ),
    );
    // Only items continue their owners. Any other child would go on alone, which the manual allows with a warning.
    const reachesRoot = runs.slice(0, -1).every(({ workflow }) => workflow === "");
    if (reachesRoot && story.first === "redrive the job") {
      books.allow([books.failed ?? ""]);
      books.beginRepair();
      const refusal = await refusalOf(this.#client.redrive(jobId));
      books.log.push(`> redrive: ${refusal ?? "accepted"}`);
      if (refusal === undefined) return this.#goesOn(play, id, runId);
    }
    if (reachesRoot && story.first === "retry the item" && runId !== id) {
      if ((await this.#retry(play, runId)) === undefined) return this.#goesOn(play, id, runId);
    }
    if (story.first === "rerun the step") {
      const step = books.failed?.slice(0, 2) ?? "";
      books.allow(books.below(step, ""));
      if ((await this.#retry(play, id, step)) === undefined) return true;
    }
    const refusal = await this.#retry(play, id);
    if (refusal !== undefined && !DEAD_ENDS.test(refusal))
      books.faults.push(`no repair is left: ${refusal}`);
    return refusal === undefined;
  }

  /** After the repair of a run below the root, the root must run again. Otherwise the item works for an order that stays failed. */
  async #goesOn({ books }: Play, id: string, runId: string): Promise<boolean> {
    await this.#end(runId);
    const { state, error } = await this.#end(id);
    if (
      state !== "succeeded" &&
      books.failed === undefined &&
      !DEAD_ENDS.test(error?.message ?? "")
    )
      books.faults.push("went on alone");
    return true;
  }

  /** Answers the questions of dry runs until none is left, and retries, or reruns a step. @returns the refusal */
  async #retry(play: Play, id: string, rerun?: string): Promise<string | undefined> {
    const { runs } = this.#client;
    const { books, story } = play;
    const answers = new Map<string, RetryDecision["answer"]>();
    const resourcesByStep = new Map<string, string[]>();
    const results = new Set<string>();
    const decisions = () =>
      [...answers].map(([step, answer]) => ({
        step,
        answer,
        ...(answer === "happened" && results.has(step.split("@")[0] ?? "") && { result: null }),
      }));
    let repairCount = 0;
    for (let planCount = 1; ; planCount += 1) {
      if (planCount > PLANS_MAX) return "The questions do not end.";
      let asked: readonly PlannedStep[] = [];
      const refusal = await refusalOf(
        (rerun
          ? runs.planRerun(id, rerun, { decisions: decisions() })
          : runs.planRetry(id, { decisions: decisions() })
        ).then((plan) => {
          ({ repairCount } = plan);
          asked = plan.steps.filter(({ action }) => action === "decide");
        }),
      );
      if (refusal !== undefined) {
        books.log.push(`> plan ${JSON.stringify([...answers])}: ${refusal}`);
        const [, name] = /Give the result of (\w+)/.exec(refusal) ?? [];
        if (name !== undefined && !results.has(name)) results.add(name);
        else if (!reconsider(answers, refusal)) return refusal;
      } else if (asked.length === 0) break;
      for (const { step } of asked) {
        if (answers.has(step)) return `Step ${step} is asked about twice.`;
        const resources = resourcesAsked(play, step, id);
        resourcesByStep.set(step, resources);
        answers.set(step, answerFrom(books, step, resources));
      }
    }
    const [only, ...others] = new Set(answers.values());
    const pattern = [{ step: "*", answer: only ?? "again" }];
    const retry = (given: RetryDecision[]) => {
      const usesCount = story.usesCount && given.length > 0;
      const { runs: own } = usesCount ? this.#baton.client : this.#client;
      const options = { decisions: given, ...(usesCount && { repairCount }) };
      return rerun ? own.rerun(id, rerun, undefined, options) : own.retry(id, options);
    };
    books.beginRepair();
    for (const [step, resources] of resourcesByStep)
      if (answers.get(step) === "again") books.allow(resources);
    if (story.usesPattern && only !== undefined && others.length === 0 && results.size === 0) {
      books.log.push(`> retry * ${only}`);
      if ((await refusalOf(retry(pattern))) === undefined) return undefined;
    }
    books.log.push(`> ${rerun ? `rerun ${rerun}` : "retry"} ${JSON.stringify([...answers])}`);
    return refusalOf(retry(decisions()));
  }
}

/** The resources that a question is about: those of its step, in the iteration or item in which its run has last worked. */
function resourcesAsked({ story, books, calls }: Play, step: string, id: string): string[] {
  const [name = "", runId = id] = step.split("@");
  const { path = "" } =
    calls.findLast((one) => one.name.startsWith(name) && one.runIds.includes(runId)) ?? {};
  const depth = lineTo(story.root, name).slice(0, -1).filter(isRepeated).length;
  return books.below(name, path.slice(0, 2 * depth));
}

/** The truth, or `again` for a step that has lost only a part of its resources. A reaction may always run again. */
function answerFrom(books: TreeBooks, step: string, resources: string[]): RetryDecision["answer"] {
  if (step.startsWith("after_")) return "again";
  const taken = resources.filter((one) => books.held.has(one));
  if (taken.length === 0) return "not_happened";
  return taken.every((one, at) => one === resources[at]) ? "happened" : "again";
}

/** Follows the advice of a refusal. @returns whether it has changed an answer */
function reconsider(answers: Map<string, string>, refusal: string): boolean {
  const [, replaced] = /continues no step "(.*?)"/.exec(refusal) ?? [];
  if (replaced !== undefined) return answers.delete(replaced);
  const [, step = ""] = /Step (\S+) cannot be kept/.exec(refusal) ?? [];
  if (answers.get(step) !== "happened") return false;
  answers.set(step, "again");
  return true;
}

function refusalOf(repair: Promise<unknown>): Promise<string | undefined> {
  return repair.then(
    () => undefined,
    (error: unknown) => {
      if (error instanceof BatonError && error.code === "change_refused") return error.message;
      throw error;
    },
  );
}

/** A tree as indented text. */
function outline(node: Story["root"]["body"][number], indent = ""): string {
  if (!("body" in node)) return `${indent}${node.name}: ${node.isEach ? "each " : ""}${node.kind}`;
  const { does, isFinally } = node.reaction ?? {};
  return [
    `${indent}${node.name}: ${node.isOptional ? "optional " : ""}${node.kind}`,
    ...node.body.map((one) => outline(one, `${indent}  `)),
    ...(does ? [`${indent}  ${isFinally ? "finally" : "on failure"}: ${does}`] : []),
  ].join("\n");
}
