/** The section "Commands" of docs/workflow-reference.md, for the reference interpreter. */
import type { Item, Node, ReferenceRun } from "./reference-run.ts";
import { blocksAround, isBlock, isIn } from "./reference-steps.ts";

export type Repair =
  | { readonly kind: "retry"; readonly compensationOf?: string }
  | { readonly kind: "redrive"; readonly node: Node; readonly item: Item | undefined }
  | { readonly kind: "rerun"; readonly node: Node; readonly input: unknown }
  | { readonly kind: "skip"; readonly node: Node };

function hasBegun(node: Node): boolean {
  if (node.step.loop !== undefined) return node.progress !== undefined && !isDone(node);
  if (isBlock(node))
    return (
      node.progress !== undefined &&
      (!isDone(node) || node.children.some(({ state }) => state !== "pending"))
    );
  return node.progress !== undefined && node.step.each !== undefined;
}

function isDone({ state }: Node): boolean {
  return state === "succeeded" || state === "ignored";
}

function isTolerated(node: Node): boolean {
  return blocksAround(node).some(({ state }) => state === "ignored");
}

export function isEnding(run: ReferenceRun): boolean {
  return run.stop !== undefined || run.isClosing || run.undone !== undefined;
}

export function waitsForEach(run: ReferenceRun, { kind }: Repair): boolean {
  const isStopping = (node: Node): boolean =>
    node.state === "running" && node.progress?.isStopping === true;
  return (kind === "retry" || kind === "redrive") && run.nodes.some(isStopping);
}

export function isRefused(run: ReferenceRun, repair: Repair): boolean {
  if (run.repeat === "due") return true;
  const isAfterUndo =
    (run.undone?.size ?? 0) > 0 && !run.hasLeftovers() && run.undoing === undefined;
  if (isAfterUndo && repair.kind === "retry" && run.hasLeftoverChild()) return true;
  if (repair.kind === "retry") {
    const name = repair.compensationOf;
    return name !== undefined && !run.failedUndos.some(({ node }) => node.name === name);
  }
  const { node } = repair;
  if (run.hasLeftovers() || run.undoing !== undefined) return true;
  const willUndo = isEnding(run) && run.isBusy() && run.outcome() !== "succeeded";
  if (willUndo && run.undos.length > 0) return true;
  const undone = node.isFinally ? [] : undoneUnits(run);
  if (repair.kind === "redrive") {
    const { item } = repair;
    const isCurrent = item?.state === "failed" && node.progress?.items.includes(item) === true;
    const isCancelled = run.stop?.state === "cancelled" && !node.isFinally;
    return (
      !isCurrent || node.state !== "failed" || isTolerated(node) || isCancelled || undone.length > 0
    );
  }
  if (repair.kind === "skip" && node.step.end !== undefined) return true;
  if (undone.length > 0 && blocksAround(node).some(({ step }) => step.loop)) return true;
  const isUnchosen = node.case !== undefined && node.state === "skipped" && !isChosen(node);
  return (
    isUnchosen || blocksAround(node).some((block) => block.state !== "running" && !hasBegun(block))
  );
}

function isChosen(node: Node): boolean {
  return JSON.stringify(node.parent?.output) === JSON.stringify({ case: node.case });
}

function undoneUnits(run: ReferenceRun): readonly Node[] {
  const unitOf = (node: Node): Node => blocksAround(node).findLast(({ step }) => step.loop) ?? node;
  return [...(run.undone ?? [])].map(unitOf);
}

export function isUnchanged(run: ReferenceRun, repair: Repair): boolean {
  if (repair.kind === "retry") {
    return run.isClosing && run.isOver(true) && run.outcome() === "succeeded";
  }
  if (repair.kind !== "skip") return false;
  const { node } = repair;
  const isUndone = undoneUnits(run).includes(node);
  return node.state === "skipped" || (node.state === "succeeded" && !isUndone);
}

export function applyRepair(run: ReferenceRun, repair: Repair): void {
  run.isForced = false;
  if (repair.kind === "retry" && run.hasLeftovers()) {
    run.undos.push(...run.failedUndos.splice(0));
    return reset(run, "retry", [], withState(run, true, ["cancelled"]));
  }
  const isRetry = repair.kind === "retry";
  const isOpen = run.stop?.by?.isFinally === false || (run.undone?.size ?? 0) > 0;
  const isFinally = isRetry ? !isOpen && !run.nodes.some(isUnfinished) : repair.node.isFinally;
  const again = run.nodes.filter(
    (node) => node.step.end && node.state === "succeeded" && node.isFinally === isFinally,
  );
  const continued = withState(run, isFinally, isRetry ? ["failed", "cancelled"] : ["cancelled"]);
  if (repair.kind === "redrive") continued.push(repair.node);
  if (!isFinally || isRetry) run.stop = undefined;
  if (!isFinally) {
    const last = run.nodes.filter((node) => node.isFinally && !node.parent);
    if (run.isClosing) reset(run, "rerun", last, []);
    again.push(...undoneUnits(run));
    Object.assign(run, { isClosing: false, undone: undefined });
  }
  if (repair.kind === "rerun") rerun(run, repair.node);
  reset(run, "retry", repair.kind === "skip" ? [...again, repair.node] : again, continued);
  if (repair.kind === "rerun") repair.node.input = repair.input;
  if (repair.kind === "rerun" || repair.kind === "skip") {
    const { node } = repair;
    node.isSkippedByHand = repair.kind === "skip";
    if (node.isSkippedByHand && (node.parent?.state ?? "running") === "running")
      node.state = "skipped";
  }
}

function rerun(run: ReferenceRun, first: Node): void {
  reset(run, "rerun", [first], []);
  const after = new Set([first]);
  for (const node of after) {
    if (node.state === "pending") run.memory.rerun(node);
    for (const other of run.nodes) {
      if (other.parent === node || [...other.all, ...other.any].some((one) => isIn(node, one)))
        after.add(other);
    }
  }
}

function isUnfinished({ parent, isFinally, state }: Node): boolean {
  return !parent && !isFinally && !["succeeded", "skipped", "ignored"].includes(state);
}

function withState(run: ReferenceRun, isFinally: boolean, states: readonly string[]): Node[] {
  return run.nodes.filter(
    (node) => node.isFinally === isFinally && states.includes(node.state) && !isTolerated(node),
  );
}

/** @param mode with `retry`, skips by hand hold, and so do steps that another of their `needs` has started */
function reset(
  run: ReferenceRun,
  mode: "retry" | "rerun",
  seeds: readonly Node[],
  continued: readonly Node[],
): void {
  const changed = new Set<Node>();
  const wiped = new Set<Node>();
  const takenBack = new Set<unknown>();
  const reopen = (node: Node | undefined): void => {
    if (node === undefined || node.state === "running") return;
    reopen(node.parent);
    node.state = "running";
    changed.add(node);
  };
  const wipe = (node: Node): void => {
    wiped.add(node);
    run.children.delete(node);
    if (node.state === "pending") return;
    reopen(node.parent);
    for (const inner of run.nodes.filter((one) => isIn(one, node))) {
      changed.add(inner);
      if (inner.state === "running" && !isBlock(inner)) run.cancelWork(inner);
      if (inner === run.stop?.by) run.stop = undefined;
      const { isSkippedByHand, input, progress } = inner;
      takenBack.add(progress);
      run.clear(inner);
      const isInLoop = blocksAround(inner).some((one) => one.step.loop && isIn(one, node));
      inner.isSkippedByHand = isSkippedByHand && mode === "retry" && !isInLoop;
      if (progress === undefined && !isInLoop) inner.input = input;
    }
  };
  for (const node of seeds) {
    wipe(blocksAround(node).findLast((one) => one.step.loop && !hasBegun(one)) ?? node);
  }
  for (const node of continued) {
    if (node.state !== "failed" && node.state !== "cancelled") continue;
    if (hasBegun(node)) {
      reopen(node);
      if (node.progress === undefined || isBlock(node)) continue;
      node.progress.isStopping = false;
      for (const item of node.progress.items)
        if (item.state !== "succeeded")
          Object.assign(item, { state: "pending", isLeftOver: false });
      continue;
    }
    const child = run.children.get(node);
    wipe(node);
    wiped.delete(node);
    if (child !== undefined) run.children.set(node, child);
  }
  const isAffected = (node: Node): boolean => {
    const any = [...node.any];
    const isHeld = mode === "retry" && any.some(({ state }) => state === "succeeded");
    const isUnchosen = node.case !== undefined && !isChosen(node);
    const causes = [...node.all, ...(isHeld ? [] : any)];
    return !wiped.has(node) && !isUnchosen && causes.some((one) => changed.has(one));
  };
  for (let node; (node = run.nodes.find(isAffected)) !== undefined;) wipe(node);
  // The generated workflows have one variable.
  for (let by; (by = run.writes.at(-1)?.by.findLast((one) => takenBack.has(one))) !== undefined;) {
    run.writes = [...by.writes];
  }
}
