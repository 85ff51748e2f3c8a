/** The graphs, functions and tasks that run a generated tree. The refunds of the node `n0` are the steps whose names begin with `refund_n0`. */
import { durable, Fatal, task, type HandlerContext } from "@baton/sdk";

import { isRepeated, type Branch, type Node } from "./tree-plan.ts";

/** The input of every job. A `hook` or an `onFailure` workflow sends the verb `refund` too. */
export interface Request {
  story: string;
  verb: "take" | "undo" | "refund";
  name: string;
  path: string;
}

interface Call {
  story: string;
  node: Branch;
  path: string;
  isContinued?: boolean;
}

/** The workflow that a run starts by `onFailure`. */
export const FOLLOWER = {
  name: "follower",
  steps: {
    refund: {
      task: "act",
      input: {
        ...{ story: "${input.input.story}", verb: "refund" },
        ...{ name: "${input.input.node.name}", path: "${input.input.path}" },
      },
    },
  },
};

const taskOf = ({ refund }: Branch) => (refund?.at === "hook" ? "hooked" : "act");

function workflowOf({ kind, name, refund }: Branch, story: string): string {
  if (kind !== "function") return `${story}-${name}`;
  return refund?.at === "onFailure" ? "followed-function" : "function";
}

/**
 * The definitions of the graphs in a tree, and the workflow and input that start it.
 *
 * @param declining the leaves that can return `{ ok: false }`
 */
export function workflowsOf(root: Branch, story: string, declining: readonly string[]) {
  const graphs: { name: string; steps: Record<string, object> }[] = [];
  const job = (verb: Request["verb"], name: string, path: string) => ({
    ...{ task: "act", maxAttempts: 1 },
    input: { story, verb, name, path },
  });

  function stepsOf(parent: Branch, path: string) {
    const steps: Record<string, object> = {};
    const refund = job("refund", parent.name, path);
    const { at } = parent.refund ?? {};
    let needs: string[] = [];
    for (const node of parent.body) {
      const { name } = node;
      const optional = "body" in node && node.isOptional;
      steps[name] = { ...stepOf(node, parent, path), optional, needs };
      let last = name;
      if ("body" in node ? node.returns && !optional : declining.includes(name)) {
        const check = { if: `${name}.output.ok != null && ${name}.output.ok == false` };
        if (at === "result")
          steps[(last = `refund_${parent.name}_${name}`)] = { ...refund, ...check };
        const stop = parent.returns
          ? { end: { state: "succeeded", output: { ok: false } } }
          : { task: "give-up", maxAttempts: 1 };
        steps[`stop_${name}`] = { ...stop, ...check, needs: last };
        last = `stop_${name}`;
      }
      if (!parent.isParallel || isRepeated(parent)) needs = [last];
    }
    const own = `refund_${parent.name}`;
    if (at === "catch") steps[own] = { ...refund, needs: Object.keys(steps), when: "failed" };
    return at === "finally" ? { steps, finally: { [own]: refund } } : { steps };
  }

  function callOf(node: Branch, path: string) {
    const workflow = workflowOf(node, story);
    if (node.kind === "function")
      for (const child of node.body.filter((one) => "body" in one)) callOf(child, path);
    else
      graphs.push({
        ...{ name: workflow, output: { ok: true }, ...stepsOf(node, "${input.path}") },
        ...(node.isParallel && node.kind === "graph" && { failFast: true }),
        ...(node.refund?.at === "onFailure" && { onFailure: FOLLOWER.name }),
      });
    return { workflow, input: { story, node, path } };
  }

  function stepOf(node: Node, parent: Branch, outer: string): object {
    const index = node.kind === "loop" ? `\${${node.name}.item}` : "${index}";
    const each = { each: [0, 1], parallelMax: "body" in node && node.isParallel ? 2 : 1 };
    const path = isRepeated(node) ? `${outer}/${index}` : outer;
    if (!("body" in node))
      return {
        ...{ ...job("take", node.name, path), task: taskOf(parent) },
        ...(node.isEach && each),
        ...(node.kind === "once" && { idempotent: false }),
        ...(node.kind === "undone" && { compensate: job("undo", node.name, path) }),
      };
    if (node.kind === "group") return stepsOf(node, path);
    if (node.kind === "loop") return { loop: { items: [0, 1] }, ...stepsOf(node, path) };
    if (node.kind !== "items") return { ...callOf(node, path), ...(isRepeated(node) && each) };
    // Inside an item, `index` may stand for an inner `each`. So the item keeps its path in a step.
    const own = `path_${node.name}`;
    return {
      ...each,
      steps: { [own]: { pass: path }, ...stepsOf(node, `\${${own}.output}`).steps },
    };
  }

  return { ...callOf(root, ""), graphs };
}

type Result = { ok: boolean } | null;

/** The tasks and functions of a worker that runs any tree. */
export function treeCode(serve: (request: Request, ctx: HandlerContext) => Promise<Result>) {
  const act = task({ name: "act", run: serve });
  const hooked = task({
    name: "hooked",
    run: serve,
    onFailure: async ({ input }, ctx) =>
      void (
        input && (await serve({ ...input, verb: "refund", name: input.name.slice(0, -1) }, ctx))
      ),
  });
  const giveUp = task({ name: "give-up", run: () => Promise.reject(new Fatal("Declined.")) });

  const aFunction = (name: string, more: { onFailure?: string }) =>
    durable({
      ...{ name, ...more },
      run: async (call: Call, ctx): Promise<Result> => {
        const { story, node, path, isContinued = false } = call;
        const { at } = node.refund ?? {};
        const refund = () =>
          ctx.call(`refund_${node.name}`, act, { story, verb: "refund", name: node.name, path });
        const start = (one: Node): Promise<Result> => {
          const request = { story, name: one.name, path };
          if ("body" in one) {
            const workflow = workflowOf(one, story);
            const child = ctx.call<Result>(one.name, { workflow }, { story, node: one, path });
            return one.isOptional ? child.catch(() => null).then(() => null) : child;
          }
          const compensate = { call: act, input: () => ({ ...request, verb: "undo" as const }) };
          const options = {
            maxAttempts: 1,
            ...(one.kind === "once" && { idempotent: false }),
            ...(one.kind === "undone" && { compensate }),
          };
          const own = at === "hook" ? hooked : act;
          return ctx.call(one.name, own, { ...request, verb: "take" }, options);
        };

        const isFirstPart = node.continues && !isContinued;
        let goesOn = false;
        try {
          for (const one of isFirstPart
            ? node.body.slice(0, 1)
            : node.body.slice(Number(isContinued))) {
            if ((await start(one))?.ok !== false) continue;
            if (at === "result") await refund();
            if (node.returns) return { ok: false };
            throw new Error("Declined.");
          }
          goesOn = isFirstPart;
        } catch (error) {
          if (at === "catch") await refund();
          if (node.returns) return { ok: false };
          throw error;
        } finally {
          if (at === "finally" && !goesOn) await ctx.cleanup(refund);
        }
        return goesOn ? ctx.continueAsNew({ ...call, isContinued: true }) : { ok: true };
      },
    });

  return {
    tasks: [act, hooked, giveUp],
    workflows: [
      aFunction("function", {}),
      aFunction("followed-function", { onFailure: FOLLOWER.name }),
    ],
  };
}
