/**
 * Generates trees of runs: graphs, functions, loops and items inside each other, with jobs as their leaves. A correct tree takes every
 * resource once, and only after the resources that precede it. tree-story.ts fails and repairs such a tree.
 */
import { durable, type Task } from "@baton/sdk";
import fc from "fast-check";

/** Takes one resource. A `once` job has `idempotent: false`, and its service ignores keys. An `undone` job has a compensation. */
export interface Leaf {
  kind: "job" | "once" | "undone";
  /** The leaf is an `each` with two items, and so takes two resources. */
  isEach: boolean;
  name: string;
}

/** An `alert` releases nothing, a `refund` releases what its run has taken, and a `rollback` releases what the whole tree has taken. */
export interface Reaction {
  does: "alert" | "refund" | "rollback";
  isFinally: boolean;
}

export interface Branch {
  kind: "graph" | "function" | "items" | "loop" | "graphs" | "group";
  body: Node[];
  reaction: Reaction | undefined;
  /** The run goes on if this step fails. */
  isOptional: boolean;
  /** The steps of a graph or group, or the items of an `each`, run at the same time. The first failure cancels the others, except in a group. */
  isParallel: boolean;
  name: string;
}

export type Node = Leaf | Branch;

/** The input of every job. `path` has one `/0` or `/1` for each loop or `each` around the job. */
export interface Request {
  story: string;
  verb: "take" | "undo" | Reaction["does"];
  name: string;
  path: string;
}

const leaves = fc.record({
  kind: fc.constantFrom("job", "job", "job", "once", "undone", "undone"),
  isEach: fc.constantFrom(false, false, false, false, true),
  name: fc.constant(""),
});

const reactions = fc.option(
  fc.record({ does: fc.constantFrom("alert", "refund", "rollback"), isFinally: fc.boolean() }),
  { nil: undefined, freq: 2 },
);

function branches(
  depth: number,
  kinds: Branch["kind"][],
  mayBeParallel: boolean,
): fc.Arbitrary<Branch> {
  const inner: Branch["kind"][] = ["graph", "function", "items", "loop", "graphs", "group"];
  const nodes = depth === 0 ? leaves : fc.oneof(leaves, branches(depth - 1, inner, mayBeParallel));
  return fc.record({
    kind: fc.constantFrom(...kinds),
    body: fc.array(nodes, { minLength: 1, maxLength: depth === 0 ? 2 : 3 }),
    reaction: reactions,
    isParallel: mayBeParallel ? fc.boolean() : fc.constant(false),
    isOptional: depth < 2 ? fc.constantFrom(false, false, false, true) : fc.constant(false),
    name: fc.constant(""),
  });
}

export function trees(mayBeParallel: boolean): fc.Arbitrary<Branch> {
  return branches(2, ["graph", "graph", "function"], mayBeParallel).map((root) => named(root, "n"));
}

/** Names the nodes by their positions. A function has no blocks or items, so it calls a child graph in their place. */
export function named<Given extends Node>(node: Given, name: string, isCalled = false): Given {
  if (!("body" in node)) return { ...node, name, isEach: node.isEach && !isCalled };
  const kind = isCalled && node.kind !== "function" ? "graph" : node.kind;
  const body = node.body.map((one, at) => named(one, `${name}${at}`, kind === "function"));
  const isParallel = node.isParallel && kind !== "function" && kind !== "loop";
  return { ...node, name, kind, body, isParallel };
}

export function isRepeated(node: Node): boolean {
  return "body" in node ? ["items", "loop", "graphs"].includes(node.kind) : node.isEach;
}

/** The resources of a node, such as `n01 /1`, in the order in which they must be taken. */
export function resourcesOf(node: Node, path = ""): string[] {
  return (isRepeated(node) ? [`${path}/0`, `${path}/1`] : [path]).flatMap((own) =>
    "body" in node ? node.body.flatMap((one) => resourcesOf(one, own)) : `${node.name} ${own}`,
  );
}

/** Whether nothing orders two resources, because they are in different steps or items of a parallel node. */
export function areParallel(root: Branch, first: string, second: string): boolean {
  const [name = "", path = ""] = first.split(" ");
  const [otherName = "", otherPath = ""] = second.split(" ");
  let length = 0;
  for (const node of lineTo(root, name)) {
    const isParallel = "body" in node && node.isParallel;
    if (isRepeated(node)) length += "/0".length;
    if (path.slice(0, length) !== otherPath.slice(0, length)) return isParallel;
    if (!otherName.startsWith(name.slice(0, node.name.length + 1)))
      return isParallel && !isRepeated(node);
  }
  return false;
}

/** The nodes from the root down to the node with this name. */
export function lineTo(root: Branch, name: string): Node[] {
  const line: Node[] = [root];
  for (const digit of name.slice(1)) {
    const last = line.at(-1);
    line.push(...(last && "body" in last ? last.body.slice(Number(digit), Number(digit) + 1) : []));
  }
  return line;
}

const FUNCTION = "tree-function";

/** The definitions of the graphs in a tree, and the workflow and input that start it. */
export function workflowsOf(root: Branch, story: string) {
  const graphs: { name: string; failFast: boolean; steps: Record<string, object> }[] = [];
  const request = (verb: Request["verb"], name: string, path: string) => ({
    task: "act",
    input: { story, verb, name, path },
    maxAttempts: 1,
  });

  function stepsOf(parent: Branch, path: string, hasFinally = false) {
    const { body, reaction, name } = parent;
    const steps = Object.fromEntries(
      body.map((node, at) => {
        const needs = parent.isParallel && !isRepeated(parent) ? [] : body.slice(0, at).slice(-1);
        const optional = "body" in node && node.isOptional && { optional: true };
        return [
          node.name,
          { ...stepOf(node, path), ...optional, needs: needs.map((one) => one.name) },
        ];
      }),
    );
    if (reaction === undefined) return { steps };
    const step = request(reaction.does, name, path);
    if (reaction.isFinally && hasFinally) return { steps, finally: { [`after_${name}`]: step } };
    const needs = body.map((one) => one.name);
    return { steps: { ...steps, [`after_${name}`]: { ...step, needs, when: "failed" } } };
  }

  function callOf(node: Branch, path: string) {
    if (node.kind !== "function") {
      const failFast = node.isParallel && node.kind === "graph";
      graphs.push({
        name: `${story}-${node.name}`,
        failFast,
        ...stepsOf(node, "${input.path}", true),
      });
      return { workflow: `${story}-${node.name}`, input: { path } };
    }
    for (const one of node.body) if ("body" in one) callOf(one, path);
    return { workflow: FUNCTION, input: { story, node, path } };
  }

  function stepOf(node: Node, outer: string): object {
    const index = node.kind === "loop" ? `\${${node.name}.item}` : "${index}";
    const each = { each: [0, 1], parallelMax: "body" in node && node.isParallel ? 2 : 1 };
    const path = isRepeated(node) ? `${outer}/${index}` : outer;
    if (!("body" in node))
      return {
        ...request("take", node.name, path),
        ...(node.isEach && each),
        ...(node.kind === "once" && { idempotent: false }),
        ...(node.kind === "undone" && { compensate: request("undo", node.name, path) }),
      };
    if (node.kind === "group") return stepsOf(node, path);
    if (node.kind === "loop") return { loop: { items: [0, 1] }, ...stepsOf(node, path) };
    if (node.kind !== "items") return { ...callOf(node, path), ...(isRepeated(node) && each) };
    // Inside an item, `index` may stand for an inner `each`. So the item keeps its path in a step.
    const own = `path_${node.name}`;
    const { steps } = stepsOf(node, `\${${own}.output}`);
    return { ...each, steps: { [own]: { pass: path }, ...steps } };
  }

  return { ...callOf(root, ""), graphs };
}

/** Runs any node of the kind `function`. */
export function treeFunction(act: Task<Request>) {
  return durable({
    name: FUNCTION,
    run: async ({ story, node, path }: { story: string; node: Branch; path: string }, ctx) => {
      const { reaction, name } = node;
      const react = (verb: Request["verb"]) =>
        ctx.call(`after_${name}`, act, { story, verb, name, path });
      try {
        for (const one of node.body) {
          const request = { story, name: one.name, path };
          if ("body" in one) {
            const workflow = one.kind === "function" ? FUNCTION : `${story}-${one.name}`;
            await ctx
              .call(one.name, { workflow }, { story, node: one, path })
              .catch((error: unknown) => {
                if (!one.isOptional) throw error;
              });
          } else
            await ctx.call(
              one.name,
              act,
              { ...request, verb: "take" },
              {
                maxAttempts: 1,
                ...(one.kind === "once" && { idempotent: false }),
                ...(one.kind === "undone" && {
                  compensate: { call: act, input: () => ({ ...request, verb: "undo" as const }) },
                }),
              },
            );
        }
      } catch (error) {
        if (reaction?.isFinally === false) await react(reaction.does);
        throw error;
      } finally {
        if (reaction?.isFinally === true) await ctx.cleanup(() => react(reaction.does));
      }
    },
  });
}
