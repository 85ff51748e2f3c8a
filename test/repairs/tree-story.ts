/** Runs a generated tree into its outages, lets an operator repair it until the order is complete, and reports the laws that were broken. */
import { before } from "node:test";

import { Fatal, type Client } from "@baton/sdk";
import * as fc from "fast-check";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { TreeBooks, type Outage } from "./tree-books.ts";
import { orRefusal, TreeOperator, type Habits, type Repair } from "./tree-operator.ts";
import { branchesAround, lineTo, outline, resourcesOf, trees } from "./tree-plan.ts";
import { FOLLOWER, treeCode, workflowsOf, type Request } from "./tree-workflows.ts";

const MOVES = [
  "retry the root",
  "retry the child",
  "rerun the step",
  "rerun the first step",
  "skip",
  "redrive",
  "restart",
  "refund by hand",
  "dismiss",
  "dismiss with a fact",
] as const;

/** What the operator tries after a failure. Whatever that leaves open, the plain repair must finish. */
export type Move = Habits & { does: (typeof MOVES)[number] };

const aMove = fc.record<Move>({
  does: fc.constantFrom("retry the root", "retry the child", ...MOVES),
  forHeld: fc.constantFrom("happened", "happened", "happened", "keep", "again"),
  forRefund: fc.constantFrom("happened", "happened", "again", "again", "keep"),
  usesPattern: fc.boolean(),
});

export const PLAIN: Move = {
  ...{ does: "retry the root", usesPattern: false },
  ...{ forHeld: "happened", forRefund: "happened" },
};

export const stories = (mayBeParallel: boolean) =>
  fc.record({
    root: trees(mayBeParallel),
    outages: fc.array(
      fc.record({
        /** Counts the resources from the last. */
        at: fc.nat(20),
        fault: fc.constantFrom<Outage["fault"]>("refused", "lost", "declined"),
      }),
      { minLength: 1, maxLength: 4 },
    ),
    isUndoDown: fc.constantFrom(false, false, true),
    moves: fc.array(aMove, { minLength: 1, maxLength: 4 }),
  });
export type Story = ReturnType<typeof stories> extends fc.Arbitrary<infer Value> ? Value : never;

export class TreeJudge {
  readonly #baton: TestedBaton;
  readonly #plays = new Map<string, Play>();

  /** Call it in a suite. */
  constructor(baton = new TestedBaton()) {
    this.#baton = baton;
    before(async () => {
      await baton.client.workflows.put(FOLLOWER);
      const code = treeCode(async (request, { job, idempotencyKey }) => {
        const play = this.#plays.get(request.story);
        if (request.verb !== "refund") await play?.noteCall(request, job.id);
        const fault = play?.books.serve(request, idempotencyKey);
        if (fault === "lost") throw new Error("Lost.");
        if (fault === "refused") throw new Fatal("Refused.");
        return { ok: fault === undefined };
      });
      await baton.worker(code);
    });
  }

  async play(story: Story): Promise<{ faults: string[]; report: string }> {
    const name = `tree${this.#plays.size}`;
    const play = new Play(this.#baton.client, story, name);
    this.#plays.set(name, play);
    const { faults, log } = play.books;
    await play.run().catch((error: unknown) => faults.push(String(error)));
    return { faults, report: [...faults, outline(story.root), ...log].join("\n") };
  }
}

class Play {
  readonly books: TreeBooks;
  readonly #client: Client;
  readonly #story: Story;
  readonly #operator: TreeOperator;
  readonly #workflows: ReturnType<typeof workflowsOf>;
  /** The failures that no repair of the root has got past yet. */
  #open: Outage[] = [];
  /** The runs around the only compensation that can fail. */
  #firstUndoRunIds: string[] | undefined;
  #id = "";

  constructor(client: Client, story: Story, name: string) {
    const wanted = resourcesOf(story.root).toReversed();
    const outages = story.outages.map(({ at, fault }): Outage => {
      const resource = wanted[at % wanted.length] ?? "";
      const { node } = lineTo(story.root, resource).at(-1) ?? {};
      const isEach = node && "isEach" in node && node.isEach;
      return { resource, fault: isEach && fault === "declined" ? "refused" : fault };
    });
    const declined = outages.filter(({ fault }) => fault === "declined").map((one) => one.resource);
    [this.#client, this.#story] = [client, story];
    this.books = new TreeBooks(story.root, outages, story.isUndoDown);
    this.#operator = new TreeOperator(client, story.root, this.books);
    this.#workflows = workflowsOf(
      story.root,
      name,
      declined.map((one) => one.split(" ")[0] ?? ""),
    );
    for (const one of declined) this.#operator.toTell.add(one);
  }

  async noteCall({ verb, name, path }: Request, jobId: string): Promise<void> {
    const runIds: string[] = [];
    let id = (await this.#client.getJob(jobId)).runId;
    for (; id; id = (await this.#client.runs.get(id)).parentId) runIds.push(id);
    if (verb === "take") this.#operator.calls.push({ resource: `${name} ${path}`, jobId, runIds });
    else this.#firstUndoRunIds ??= runIds;
  }

  async run(): Promise<void> {
    const { books } = this;
    const { runs, workflows } = this.#client;
    const { graphs, workflow, input } = this.#workflows;
    for (const graph of graphs) await workflows.put(graph);
    this.#id = (await runs.start(workflow, input)).id;
    await this.#settle(this.#id);
    const moves = [...this.#story.moves];
    while (books.faults.length === 0 && !(await this.#isComplete())) {
      const move = moves.shift() ?? PLAIN;
      if (await this.#tryMove(move)) continue;
      if (books.faults.length === 0 && !(await this.#isComplete())) await this.#goForward(move);
    }
  }

  /** Whether the root reports success. Then the order must be complete. */
  async #isComplete(): Promise<boolean> {
    const { state, output } = await this.#client.runs.get(this.#id);
    const isComplete = state === "succeeded" && JSON.stringify(output) === '{"ok":true}';
    const missing = isComplete ? this.books.missing() : undefined;
    if (missing !== undefined) this.books.faults.push(`succeeded without ${missing}`);
    return isComplete;
  }

  /** The plain repair must be accepted, and must lead to success or to the next outage. */
  async #goForward(habits: Habits): Promise<void> {
    const { books } = this;
    const { root } = this.#story;
    // In a parallel tree, each failure may need a repair of its own.
    for (let spare = this.#open.length; spare > 0; spare -= 1) {
      const { resource = "" } = this.#open[spare - 1] ?? {};
      // A retry does not go back behind a run that has returned `{ ok: false }`.
      const hasReturned = branchesAround(root, resource).some(({ returns }) => returns);
      const rerun: Repair = { kind: "rerun", runId: this.#id, step: resource.slice(0, 2) };
      await this.#finishCompensations();
      let plan = await this.#repair(
        hasReturned ? rerun : { kind: "retry", runId: this.#id },
        habits,
      );
      if (typeof plan === "string" && plan.includes("would repeat nothing"))
        plan = await this.#repair(rerun, habits);
      if (typeof plan === "string") return void books.faults.push(`no way forward: ${plan}`);
      if (books.faults.length + books.failures.length > 0 || (await this.#isComplete())) return;
    }
    const { error } = await this.#client.runs.get(this.#id);
    books.faults.push(`a repair was accepted, and has not worked: ${error?.message}`);
  }

  /** While a compensation has failed, a retry does nothing but run it again. */
  async #finishCompensations(): Promise<void> {
    const { runs } = this.#client;
    for (const id of this.#firstUndoRunIds ?? []) {
      const plan = await orRefusal(runs.planRetry(id));
      if (typeof plan === "string" || plan.steps.every(({ action }) => action !== "compensate"))
        continue;
      this.books.log.push(`> finish the compensations of ${id.slice(-4)}`);
      await runs.retry(id);
      await this.#settle(id);
    }
  }

  /** @returns whether the move has led to a new failure */
  async #tryMove(move: Move): Promise<boolean> {
    const { books } = this;
    const { runs } = this.#client;
    const { resource = "", fault } = this.#open.at(-1) ?? {};
    const { jobId = "", runIds = [] } =
      this.#operator.calls.findLast((one) => one.resource === resource) ?? {};
    const [runId = this.#id] = runIds;
    const [step = ""] = resource.split(" ");
    const { root } = this.#story;
    books.beginRepair();
    switch (move.does) {
      case "retry the root":
        break;
      case "retry the child":
        await this.#repair({ kind: "retry", runId }, move);
        break;
      case "rerun the step":
        await this.#repair({ kind: "rerun", runId, step }, move);
        break;
      case "rerun the first step":
        await this.#repair(
          { kind: "rerun", runId: this.#id, step: root.continues ? resource.slice(0, 2) : "n0" },
          move,
        );
        break;
      case "skip": {
        // A skip of an `each` would waive all its items.
        const { node } = lineTo(root, resource).at(-1) ?? {};
        if (fault === "declined" || (node && "isEach" in node && node.isEach)) break;
        books.waived.add(resource);
        const plan = await this.#repair({ kind: "skip", runId, step }, move);
        if (typeof plan === "string") books.waived.delete(resource);
        break;
      }
      case "redrive": {
        // The job of a declined request has succeeded, and a failure beside a job can have cancelled it.
        if (fault === "declined" || (await this.#client.getJob(jobId)).state !== "dead") break;
        // To redrive a job is to ask for it again.
        const mayRepeat = books.held.has(resource) && !books.allowed.has(resource);
        if (mayRepeat) books.allowed.add(resource);
        books.log.push(`> redrive ${resource}`);
        const refusal = await orRefusal(this.#client.redrive(jobId));
        if (typeof refusal === "string") books.log.push(`  refused: ${refusal}`);
        else await this.#settle(runId);
        if (mayRepeat) books.allowed.delete(resource);
        break;
      }
      case "restart":
        await this.#repair(
          { kind: "restart", runId: this.#id, input: this.#workflows.input },
          move,
        );
        break;
      case "refund by hand": {
        const plan = await orRefusal(runs.planRetry(this.#id));
        const [question] = typeof plan === "string" ? [] : plan.questions;
        const resources = question ? await this.#operator.resourcesOf(question, this.#id) : [];
        this.#operator.byHand("reverse", resources);
        for (const one of resources) this.#operator.toTell.add(one);
        break;
      }
      case "dismiss":
      case "dismiss with a fact":
        for (const id of this.#runIds()) await this.#dismiss(id, move);
    }
    return books.failures.length > 0;
  }

  /** Dismisses the unresolved steps of a run. An operator who would repeat or keep them leaves their effects, and any other refunds them first. */
  async #dismiss(id: string, { does, forHeld }: Move): Promise<void> {
    const { runs } = this.#client;
    for (const { step, idempotencyKey = "" } of (await runs.get(id)).unresolved.toReversed()) {
      const resource = this.books.resourceOfKey.get(idempotencyKey);
      if (resource === undefined) continue;
      if (forHeld === "happened") this.#operator.byHand("reverse", [resource]);
      const answer = does === "dismiss" ? undefined : this.#operator.factOf([resource]);
      this.books.log.push(`> dismiss ${step} ${answer ?? ""}`);
      await runs.dismiss(id, step, { answer });
      await this.#settle(id);
    }
  }

  async #repair(repair: Repair, habits: Habits) {
    this.books.beginRepair();
    const plan = await this.#operator.repair(repair, habits);
    if (typeof plan !== "string") await this.#settle(repair.runId);
    return plan;
  }

  /** The runs that have worked on the open failures, children first. */
  #runIds(): Set<string> {
    const ids = this.#open.flatMap(
      ({ resource }) =>
        this.#operator.calls.findLast((one) => one.resource === resource)?.runIds ?? [],
    );
    return new Set(ids);
  }

  /** Waits until a run, the runs above it and their hooks have ended, and answers each pause on the way. */
  async #settle(runId: string): Promise<void> {
    const { books } = this;
    const { runs } = this.#client;
    const { runIds = [] } = this.#operator.calls.find((one) => one.runIds.includes(runId)) ?? {};
    for (const id of new Set([runId, ...runIds.slice(runIds.indexOf(runId))])) {
      let seen = -1;
      await until(async () => {
        const isRunning = (await runs.get(id)).state === "running";
        const isBusy = seen < (seen = books.log.length);
        if (isRunning && isBusy) return false;
        const plan = await orRefusal(runs.planRetry(id));
        if (typeof plan === "string") return !isRunning && !/has not ended, and may/.test(plan);
        if (
          plan.questions.some(({ danger }) => ["reused_result", "not_reached"].includes(danger))
        ) {
          const answered = await this.#operator.repair({ kind: "retry", runId: id }, PLAIN);
          if (typeof answered === "string") throw new Error(`no way out of a pause: ${answered}`);
        }
        return !isRunning;
      });
    }
    await until(() => books.dueHookCount <= 0);
    await until(async () => {
      const followers = runs.list({ workflow: FOLLOWER.name, states: ["running"] });
      return (await Array.fromAsync(followers)).length === 0;
    });
    books.auditRefunds(runId === this.#id ? Infinity : 1);
    const fatal = books.failures.filter(({ resource }) =>
      branchesAround(this.#story.root, resource).every(({ isOptional }) => !isOptional),
    );
    const isParallel = ({ resource }: Outage) =>
      branchesAround(this.#story.root, resource).some((one) => one.isParallel);
    // An optional step stops its run too if one of its compensations fails.
    if (this.#open.length === 0) this.#open = [...books.failures];
    if (fatal.length > 0) this.#open = [...new Set([...this.#open.filter(isParallel), ...fatal])];
  }
}
