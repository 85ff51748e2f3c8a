/** Runs a generated tree into its outages, lets an operator repair it, and reports the laws that were broken. */
import { before } from "node:test";

import { createClient, Fatal, task, type Client, type Run } from "@baton/sdk";
import fc from "fast-check";

import { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";
import { TreeBooks, type Outage } from "./tree-books.ts";
import { AnsweredRepair, refusalOf, type Scene } from "./tree-operator.ts";
import {
  type Node,
  resourcesOf,
  treeFunction,
  trees,
  workflowsOf,
  type Request,
} from "./tree-plan.ts";

export const stories = (mayBeParallel: boolean) =>
  fc.record({
    root: trees(mayBeParallel),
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
    usesPattern: fc.boolean(),
    usesCount: fc.boolean(),
  });
export type Story = ReturnType<typeof stories> extends fc.Arbitrary<infer Value> ? Value : never;

/** Refusals that leave the work to a new run. They stop visibly, and so break no law. */
const DEAD_ENDS = /start a run for the work that is left|is not idempotent/;

interface Play extends Scene {
  story: Story;
}

export class TreeJudge {
  readonly #baton: TestedBaton;
  readonly #plays = new Map<string, Play>();
  #client!: Client;

  /** Call it in a suite. */
  constructor(baton = new TestedBaton()) {
    this.#baton = baton;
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

  async play(story: Story) {
    const { runs, workflows } = this.#client;
    const name = `tree${this.#plays.size}`;
    const wanted = resourcesOf(story.root).toReversed();
    const outages = story.outages.map(({ at, fault }) => ({
      resource: wanted[at % wanted.length] ?? "",
      fault,
    }));
    const play: Play = {
      story,
      root: story.root,
      books: new TreeBooks(story.root, outages),
      calls: [],
    };
    const { books } = play;
    this.#plays.set(name, play);
    const { graphs, workflow, input } = workflowsOf(story.root, name);
    for (const graph of graphs) await workflows.put(graph);
    const { id } = await runs.start(workflow, input);
    let run = await this.#end(id);
    let spareRetryCount = hasParallel(story.root) ? outages.length : 0;
    while (run.state === "failed" && books.faults.length === 0) {
      // In a parallel tree, a repair can leave another failure, or can continue a function that was cancelled while it handled a failure.
      const mayRetryAgain = books.failed.length === 0 && spareRetryCount-- > 0;
      if (books.failed.length === 0 && !mayRetryAgain) {
        if (!isDocumentedFailure(run, books))
          books.faults.push(`a repair was accepted, and has not worked: ${run.error?.message}`);
        break;
      }
      if (!(await this.#repair(play, id))) break;
      run = await this.#end(id);
    }
    if (run.state === "succeeded") books.audit();
    if (run.pause !== undefined) books.faults.push(`paused: ${run.pause.reason}`);
    const { faults } = books;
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

  /** @returns whether the root goes on */
  async #repair(play: Play, id: string): Promise<boolean> {
    const { books, calls, story } = play;
    const { jobId = "", runIds = [] } =
      calls.findLast(
        (one) => one.verb === "take" && books.failed.includes(`${one.name} ${one.path}`),
      ) ?? {};
    const [runId = id] = runIds;
    const runs = await Promise.all(runIds.map((one) => this.#client.runs.get(one)));
    // Only items continue their owners. Any other child would go on alone, which the manual allows with a warning.
    const reachesRoot = runs.slice(0, -1).every(({ workflow }) => workflow === "");
    // The habits of the operator are for a single failure.
    const first = books.failed.length === 1 ? story.first : "retry the root";
    if (reachesRoot && first === "redrive the job") {
      books.allow(books.failed);
      books.beginRepair();
      const refusal = await refusalOf(this.#client.redrive(jobId));
      books.log.push(`> redrive: ${refusal ?? "accepted"}`);
      if (refusal === undefined) return this.#goesOn(play, id, runId);
    }
    if (reachesRoot && first === "retry the item" && runId !== id) {
      if ((await this.#retry(play, runId)) === undefined) return this.#goesOn(play, id, runId);
    }
    if (first === "rerun the step") {
      const step = books.failed.at(-1)?.slice(0, 2) ?? "";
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
    if (state !== "succeeded" && books.failed.length === 0 && !DEAD_ENDS.test(error?.message ?? ""))
      books.faults.push("went on alone");
    return true;
  }

  #retry(play: Play, id: string, rerunStep?: string): Promise<string | undefined> {
    return new AnsweredRepair(play, id, rerunStep).send(this.#client, play.story);
  }
}

/**
 * The retry of an `each` runs its other items, and fails again at an item that is in doubt and not idempotent. Any other repair that
 * ends with such an error must have warned of that.
 */
function isDocumentedFailure({ error, warnings }: Run, books: TreeBooks): boolean {
  if (!DEAD_ENDS.test(error?.message ?? "")) return false;
  if (warnings.some((text) => text.includes("will fail again"))) return true;
  return books.hasAdvanced && /Redrive its job/.test(error?.message ?? "");
}

function hasParallel(node: Node): boolean {
  return "body" in node && (node.isParallel || node.body.some(hasParallel));
}

/** A tree as indented text. */
function outline(node: Node, indent = ""): string {
  if (!("body" in node)) return `${indent}${node.name}: ${node.isEach ? "each " : ""}${node.kind}`;
  const { does, isFinally } = node.reaction ?? {};
  return [
    `${indent}${node.name}: ${node.isOptional ? "optional " : ""}${node.isParallel ? "parallel " : ""}${node.kind}`,
    ...node.body.map((one) => outline(one, `${indent}  `)),
    ...(does ? [`${indent}  ${isFinally ? "finally" : "on failure"}: ${does}`] : []),
  ].join("\n");
}
