/** A root run of the reference interpreter with its jobs and child runs. Runs tell each other things by messages. */
import type { WorkflowDefinition } from "@baton/server/internal";

import * as commands from "./reference-commands.ts";
import { hasCompensation, ReferenceRun, signalOf, type Node, type Work } from "./reference-run.ts";
import { shownState } from "./reference-steps.ts";
import type { Move, Sight, World } from "./world.ts";

interface Member {
  run: ReferenceRun;
  /** The step that started it, or that continued it last. */
  work: Work | undefined;
  /** Its parent waits for its end. */
  isAwaited: boolean;
  readonly isItem: boolean;
  readonly mailbox: (() => void)[];
  deferred: commands.Repair[] | "restart";
}

export class ReferenceWorld implements World {
  /** In the order of their starts. */
  readonly #members: Member[] = [];
  readonly #root: Member;
  #jobs: { readonly work: Work; readonly input: string; isCancelled: boolean }[] = [];
  readonly #dead = new Map<string, Work>();
  #waiters: (ReferenceRun["awaited"][number] & { readonly member: Member })[] = [];
  #isPaused = false;
  readonly #held = new Set<Member>();

  constructor(definition: WorkflowDefinition, input: unknown) {
    this.#root = this.#add(new ReferenceRun(definition, { input }), undefined);
    this.#deliver();
  }

  look(): Sight {
    const { nodes, end, stop } = this.#root.run;
    const jobs = this.#jobs.map(({ input, isCancelled }) => ({ input, isCancelled }));
    const states = nodes.map((node) => {
      const state = node.isSkippedByHand ? "skipped" : shownState(node);
      const isLeftOut =
        stop?.state === "succeeded" && !node.isFinally && ["pending", "blocked"].includes(state);
      return [node.name, isLeftOut ? "skipped" : state] as const;
    });
    return {
      jobs: jobs.sort((a, b) => (a.input === b.input ? 0 : a.input < b.input ? -1 : 1)),
      states: Object.fromEntries(states),
      end,
    };
  }

  play(move: Move): boolean {
    const isAccepted = this.#play(move);
    this.#deliver();
    return isAccepted;
  }

  #play(move: Move): boolean {
    const root = this.#root;
    const { run } = root;
    const nodeOf = (step: string): Node => need(run.nodes.find(({ name }) => name === step));
    if (move.kind === "end") {
      const job = need(this.#jobs.find(({ input }) => input === move.job));
      this.#jobs = this.#jobs.filter((one) => one !== job);
      if (move.state === "failed") this.#dead.set(job.input, job.work);
      return this.#tell(job.work.run, () => job.work.run.ended(job.work, move.state, move.result));
    }
    if (move.kind === "redrive") return this.#redrive(need(this.#dead.get(move.job)));
    if (move.kind === "retry") return this.#repair(root, { kind: "retry" });
    if (move.kind === "skip") return this.#repair(root, { kind: "skip", node: nodeOf(move.step) });
    if (move.kind === "rerun") return this.#repair(root, { ...move, node: nodeOf(move.step) });
    if (move.kind === "restart") {
      Object.assign(run, { end: undefined, isForced: true, signals: [] });
      root.deferred = "restart";
      return this.#tell(run, () => run.halt({ state: "cancelled" }));
    }
    if (run.end !== undefined) return false;
    if (move.kind === "signal") return this.#signal(move.name, move.payload);
    if (move.kind === "timeout") return this.#tell(run, () => run.halt({ state: "failed" }));
    if (move.kind === "cancel" || move.kind === "force")
      return this.#tell(run, () => this.#cancel(root, move.kind === "force"));
    this.#isPaused = move.kind === "pause";
    for (const member of this.#members) this.#tell(member.run, () => undefined);
    return true;
  }

  #cancel(member: Member, isForced: boolean): void {
    member.deferred = [];
    member.run.repeat &&= "cancelled";
    member.run.isForced ||= isForced;
    member.run.halt({ state: "cancelled" });
  }

  #signal(name: string, payload: unknown): boolean {
    const { run } = this.#root;
    const waiting = waitingFor(run, name);
    if (waiting !== undefined) return this.#tell(run, () => run.take(waiting, payload));
    const isAwaited = this.#waiters.some(({ signal }) => signal === name);
    if (name.startsWith("approval:") && !isAwaited) return false;
    run.signals.push({ name, payload });
    return true;
  }

  /** An item that goes on also continues its parent, if that accepts it. */
  #redrive({ run: original, node, item }: Work): boolean {
    const isRoot = item === undefined && original.definition === this.#root.run.definition;
    const member = isRoot ? this.#root : this.#memberOf(original);
    const { run, isItem, isAwaited, work } = member;
    if (isItem && !isAwaited && !run.hasLeftovers() && this.#isInSaga(member)) return false;
    if (
      !this.#repair(
        member,
        item ? { kind: "redrive", node, item } : { kind: "retry", compensationOf: node.name },
      )
    )
      return false;
    const isGood = (run.end?.state ?? "succeeded") === "succeeded";
    if (isItem && !isAwaited && isGood && work !== undefined) this.#redrive(work);
    return true;
  }

  #isInSaga({ run, work, isItem }: Member): boolean {
    return isItem && work
      ? this.#isInSaga(this.#memberOf(work.run))
      : hasCompensation(run.definition.steps);
  }

  #repair(member: Member, repair: commands.Repair): boolean {
    const { run, deferred } = member;
    if (deferred === "restart" || commands.isRefused(run, repair)) return false;
    if (commands.isUnchanged(run, repair)) return true;
    const isLast = repair.kind !== "retry" && repair.node.isFinally;
    const isLate = commands.isEnding(run) && run.isBusy() && !isLast;
    if (isLate || commands.waitsForEach(run, repair)) deferred.push(repair);
    else commands.applyRepair(run, repair);
    run.end = undefined;
    this.#settle(member);
    return true;
  }

  #tell(run: ReferenceRun, act: () => void): true {
    const member = this.#members.find((one) => one.run === run);
    member?.mailbox.push(() => {
      if (run.end !== undefined) return;
      act();
      this.#settle(member);
    });
    return true;
  }

  /** The oldest run first. Items get buffered signals when all else is quiet. */
  #deliver(): void {
    for (;;) {
      const message = this.#members.find(({ mailbox }) => mailbox.length > 0)?.mailbox.shift();
      if (message !== undefined) message();
      else if (!this.#handSignal() && !this.#release()) return;
    }
  }

  /** Wakes a run that a pause no longer holds. */
  #release(): boolean {
    const member = [...this.#held].find((one) => !this.#isHeld(one));
    return (
      member !== undefined && this.#held.delete(member) && this.#tell(member.run, () => undefined)
    );
  }

  #handSignal(): boolean {
    const { run } = this.#root;
    this.#waiters = this.#waiters.filter(({ isWaiting }) => isWaiting());
    const waiter = this.#waiters.find(({ signal }) =>
      run.signals.some(({ name }) => name === signal),
    );
    const signal = run.signals.find(({ name }) => name === waiter?.signal);
    if (waiter === undefined || signal === undefined || run.end !== undefined) return false;
    run.signals = run.signals.filter((one) => one !== signal);
    const item = waiter.member.run;
    return this.#tell(item, () => item.take(need(waitingFor(item, signal.name)), signal.payload));
  }

  #settle(member: Member): void {
    const before = member.run;
    while (member.run.end === undefined && !this.#isHeld(member)) {
      if (!member.run.advance() && !this.#advanceRun(member)) break;
    }
    const { run } = member;
    if (this.#isHeld(member)) this.#held.add(member);
    for (const work of run.started.splice(0)) this.#start(work);
    for (const work of before.cancelled.splice(0)) this.#stop(work, run.isForced);
    for (const wait of run.awaited.splice(0)) {
      if (member.isItem) this.#waiters.push({ member, ...wait });
    }
    if (run.end !== undefined && member === this.#root) this.#isPaused = false;
    this.#report(member);
  }

  #isHeld(member: Member): boolean {
    const { run, work, isItem, isAwaited } = member;
    if (run.stop !== undefined) return false;
    if (work === undefined) return this.#isPaused;
    return isItem && isAwaited && this.#isHeld(this.#memberOf(work.run));
  }

  #advanceRun(member: Member): boolean {
    const { run, deferred } = member;
    const next = deferred === "restart" ? undefined : deferred[0];
    const isDue = next && !commands.isEnding(run) && !commands.waitsForEach(run, next);
    if (isDue !== true) {
      if (run.isBusy() || !run.isOver(false)) return false;
      if (deferred === "restart") {
        member.run = Object.assign(new ReferenceRun(run.definition, run.outer), {
          signals: run.signals,
        });
        member.deferred = [];
        return true;
      }
      if (run.cleanUp()) return true;
      if (run.repeat === "due" && !run.hasLeftovers()) {
        run.beginAgain();
        return true;
      }
    }
    if (next === undefined || deferred === "restart") run.close();
    else {
      deferred.shift();
      const isVoid = commands.isRefused(run, next) || commands.isUnchanged(run, next);
      if (!isVoid) commands.applyRepair(run, next);
    }
    return true;
  }

  #report(member: Member): void {
    const { work, run } = member;
    const { end } = run;
    if (end === undefined || work === undefined || !member.isAwaited) return;
    member.isAwaited = false;
    this.#tell(work.run, () => work.run.ended(work, end.state, end.output));
  }

  #start(work: Work): void {
    const { step, input, child, order } = work;
    if (order === "start" && step.task !== undefined) {
      this.#jobs.push({ work, input: JSON.stringify(input), isCancelled: false });
    } else if (child === undefined) {
      this.#startChild(work);
    } else {
      const member = Object.assign(this.#memberOf(child), { work, isAwaited: true });
      if (child.end === undefined) return;
      if (order === "retry" && child.end.state === "succeeded") return this.#report(member);
      child.end = undefined;
      member.mailbox.length = 0;
      this.#tell(child, () => {
        if (order === "retry" && child.repeat !== undefined) return this.#repeat(member, true);
        if (order === "retry") {
          if (!commands.isRefused(child, { kind: "retry" }))
            commands.applyRepair(child, { kind: "retry" });
          return;
        }
        Object.assign(child, { stop: { state: "cancelled" }, isForced: false });
        child.undos.push(...child.failedUndos.splice(0));
      });
    }
  }

  /** A step that has kept its key repeats its child. */
  #startChild(work: Work): void {
    const { run, step, input, place: { id = "", key = "" } = {} } = work;
    const outer = step.definition ? { input } : Object.assign({}, input);
    const earlier = run.placed.get(id);
    if (earlier?.key !== key) {
      work.child = new ReferenceRun(step.definition ?? { steps: step.steps ?? {} }, outer);
      work.child.memory.received = new Map(earlier?.run.memory.received);
      run.placed.set(id, { key, run: work.child });
      return void this.#add(work.child, work);
    }
    const member = Object.assign(this.#memberOf(earlier.run), { work, isAwaited: true });
    const hasEnded = earlier.run.end !== undefined;
    work.child = Object.assign(earlier.run, { outer, end: undefined });
    if (hasEnded) member.mailbox.length = 0;
    this.#tell(work.child, () => this.#repeat(member, hasEnded));
  }

  #repeat(member: Member, hasEnded: boolean): void {
    const { run } = member;
    run.isForced = false;
    if (!hasEnded) this.#cancel(member, false);
    run.repeat = "due";
    run.undos.push(...run.failedUndos.splice(0));
  }

  #stop(work: Work, isForced: boolean): void {
    for (const job of this.#jobs) if (job.work === work) job.isCancelled = true;
    const member = this.#members.find((one) => one.work === work);
    if (member !== undefined) this.#tell(member.run, () => this.#cancel(member, isForced));
  }

  #add(run: ReferenceRun, work: Work | undefined): Member {
    const isItem = work?.step.steps !== undefined;
    const member: Member = { run, work, isAwaited: true, isItem, mailbox: [], deferred: [] };
    this.#members.push(member);
    this.#tell(run, () => undefined);
    return member;
  }

  /** A run that a restart has replaced has no member any more. It gets a stand-in that refuses every repair. */
  #memberOf(run: ReferenceRun): Member {
    const gone = { run, work: undefined, isAwaited: false, isItem: false, mailbox: [] };
    return this.#members.find((one) => one.run === run) ?? { ...gone, deferred: "restart" };
  }
}

function waitingFor(run: ReferenceRun, signal: string): Node | undefined {
  return run.nodes.find((node) => node.state === "running" && signalOf(node) === signal);
}

function need<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new Error("the move names something that does not exist");
  return value;
}
