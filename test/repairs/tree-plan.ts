/** Generates trees of graphs, functions, loops and items, with jobs as their leaves. Each job takes a resource, and refunds release resources. */
import * as fc from "fast-check";

/** A `once` job has `idempotent: false`, and its service ignores keys. An `undone` job has a compensation. */
export interface Leaf {
  kind: "job" | "once" | "undone";
  /** The leaf is an `each` with two items, and so takes two resources. */
  isEach: boolean;
  name: string;
}

const PLACES = ["result", "catch", "finally", "hook", "onFailure"] as const;
const SCOPES = ["nothing", "own", "first", "all"] as const;

export interface Refund {
  /** `result` is an `if` after a step that has returned `{ ok: false }`. `hook` is the failure hook of the branch's own jobs. */
  at: (typeof PLACES)[number];
  /** The branch's own resources, the first resource of the tree, or all resources. A refund of nothing is an alert. */
  releases: (typeof SCOPES)[number];
}

export interface Branch {
  kind: "graph" | "function" | "items" | "loop" | "graphs" | "group";
  body: Node[];
  refund: Refund | undefined;
  /** After a step has returned `{ ok: false }`, the run returns that too instead of failing. A function also does so after an error. */
  returns: boolean;
  /** The function calls `continueAsNew` after its first step. */
  continues: boolean;
  /** The run goes on if this step fails. */
  isOptional: boolean;
  /** The steps of a graph or group, or the items of an `each`, run at the same time. The first failure cancels the others, except in a group. */
  isParallel: boolean;
  name: string;
}

export type Node = Leaf | Branch;

/** What a leaf takes in one item or iteration, such as `n01 /1`. The path has one `/0` or `/1` for each loop or `each` around the job. */
export type Resource = string;

const oneIn = (count: number) => fc.nat(count - 1).map((drawn) => drawn === count - 1);

const leaves = fc.record({
  kind: fc.constantFrom("job", "job", "job", "once", "undone", "undone"),
  isEach: oneIn(6),
  name: fc.constant(""),
});

function branches(depth: number, mayBeParallel: boolean): fc.Arbitrary<Branch> {
  const isRoot = depth === 2;
  const nodes = depth === 0 ? leaves : fc.oneof(leaves, branches(depth - 1, mayBeParallel));
  const inner = isRoot ? [] : (["items", "loop", "graphs", "group"] as const);
  const refund = fc.record({
    at: fc.constantFrom(...PLACES),
    releases: fc.constantFrom(...SCOPES),
  });
  return fc.record({
    kind: fc.constantFrom("graph", "function", ...inner),
    body: fc.array(nodes, { minLength: isRoot ? 2 : 1, maxLength: depth === 0 ? 2 : 3 }),
    refund: fc.option(refund, { nil: undefined, freq: 3 }),
    returns: oneIn(4),
    continues: oneIn(4),
    isOptional: isRoot ? fc.constant(false) : oneIn(7),
    isParallel: mayBeParallel ? oneIn(4) : fc.constant(false),
    name: fc.constant(""),
  });
}

export function trees(mayBeParallel: boolean): fc.Arbitrary<Branch> {
  return branches(2, mayBeParallel).map((root) => named(root, "n"));
}

/** Names the nodes by their positions, and replaces what a node of its kind cannot have. For example, a function has no blocks. */
export function named<Given extends Node>(node: Given, name: string, isCalled = false): Given {
  if (!("body" in node)) return { ...node, name, isEach: node.isEach && !isCalled };
  const kind = isCalled && node.kind !== "function" ? "graph" : node.kind;
  const body = node.body.map((one, at) => named(one, `${name}${at}`, kind === "function"));
  const isParallel = node.isParallel && kind !== "function" && kind !== "loop";
  const isCall = kind === "graph" || kind === "function";
  const needsRun = node.refund?.at === "finally" || node.refund?.at === "onFailure";
  const isMisplaced = needsRun && !isCall && kind !== "graphs";
  return {
    ...{ ...node, name, kind, body, isParallel },
    refund: isMisplaced ? { ...node.refund, at: "catch" } : node.refund,
    returns: node.returns && isCall && !isParallel,
    continues: node.continues && kind === "function" && body.length > 1,
  };
}

export function isRepeated(node: Node): boolean {
  return "body" in node ? ["items", "loop", "graphs"].includes(node.kind) : node.isEach;
}

/** The resources of a node, in the order in which they must be taken. */
export function resourcesOf(node: Node, path = ""): Resource[] {
  return (isRepeated(node) ? [`${path}/0`, `${path}/1`] : [path]).flatMap((own) =>
    "body" in node ? node.body.flatMap((one) => resourcesOf(one, own)) : `${node.name} ${own}`,
  );
}

/** The nodes from the root down to a node or resource, each with the path of its item or iteration. */
export function lineTo(root: Branch, resource: Resource): { node: Node; path: string }[] {
  const [name = "", path = ""] = resource.split(" ");
  const line: Node[] = [root];
  for (const digit of name.slice(1)) {
    const last = line.at(-1);
    line.push(...(last && "body" in last ? last.body.slice(Number(digit), Number(digit) + 1) : []));
  }
  return line.map((node, at) => {
    const depth = line.slice(0, at + 1).filter(isRepeated).length;
    return { node, path: path.slice(0, 2 * depth) };
  });
}

/** The same line without its leaf, the innermost branch first. */
export function branchesAround(root: Branch, resource: Resource) {
  return lineTo(root, resource)
    .flatMap(({ node, path }) => ("body" in node ? { ...node, path } : []))
    .toReversed();
}

/** How two resources relate at the node where their lines part. */
export function relationOf(root: Branch, first: Resource, second: Resource) {
  const other = lineTo(root, second);
  for (const [at, { node, path }] of lineTo(root, first).entries()) {
    const { node: otherNode, path: otherPath } = other[at] ?? {};
    const parent = other[at - 1]?.node;
    if (node !== otherNode) {
      const isParallel = parent && "body" in parent && parent.isParallel && !isRepeated(parent);
      return { areParallel: isParallel === true, areSiblingItems: false };
    }
    if (path !== otherPath)
      return {
        areParallel: "body" in node && node.isParallel,
        areSiblingItems: node.kind !== "loop",
      };
  }
  return { areParallel: false, areSiblingItems: false };
}

/** A tree as indented text. */
export function outline(node: Node, indent = ""): string {
  const flags = Object.entries(node).flatMap(([flag, value]) => (value === true ? flag : []));
  const head = `${indent}${node.name}: ${[node.kind, ...flags].join(" ")}`;
  if (!("body" in node)) return head;
  const refund = node.refund ? `, ${node.refund.at} releases ${node.refund.releases}` : "";
  return [head + refund, ...node.body.map((one) => outline(one, `${indent}  `))].join("\n");
}
