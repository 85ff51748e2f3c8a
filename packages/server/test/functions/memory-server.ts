/** The real decider of functions and the real messages of checkpoints, with memory in place of PostgreSQL. */
import assert from "node:assert/strict";

import type * as wire from "@baton/sdk/contract";

import { recordFromMessage, recordMessage } from "../../src/api/grpc/workers/checkpoint-message.ts";
import { LOWEST_ID } from "../../src/base/job-id.ts";
import type { Caller } from "../../src/base/scope.ts";
import type { Entry } from "../../../torture/src/effects/bank.ts";
import { compileWorkflow } from "../../src/workflows/definitions/domain/compile-workflow.ts";
import type * as decision from "../../src/workflows/runs/domain/decision.ts";
import { acceptedRecords, checkRecord } from "../../src/workflows/functions/domain/checkpoint.ts";
import * as decider from "../../src/workflows/functions/domain/decide-function.ts";
import { FunctionDraft } from "../../src/workflows/functions/domain/function-draft.ts";
import { waitsOf } from "../../src/workflows/functions/domain/function-state.ts";
import * as history from "../../src/workflows/functions/domain/history.ts";
import { listUnresolved } from "../../src/workflows/functions/domain/ledger.ts";
import { answerTo } from "../../src/workflows/functions/domain/step-limit.ts";
import { wakeLimitedSteps } from "../../src/workflows/functions/domain/waits.ts";
import { surveyFunction } from "../../src/workflows/functions/domain/function-survey.ts";
import { leftoversOf } from "../../src/workflows/functions/domain/repairs.ts";
import { UndecidedRepair } from "../../src/workflows/repair-rules/domain/decisions.ts";
import { instructionsOf } from "../../src/workflows/repair-rules/domain/instructions.ts";
import { undecidedOf } from "../../src/workflows/repair-rules/domain/plan-view.ts";
import { questionsOf } from "../../src/workflows/repair-rules/domain/questions.ts";
import type { RunTree, TreeRun } from "../../src/workflows/repair-rules/domain/tree-steps.ts";
import type { RetryDecision } from "../../src/workflows/runs/domain/retry-plan.ts";
import { copyState, initialState } from "../../src/workflows/runs/domain/run-state.ts";

export const BYTES_MAX = 1024 * 1024;
const WORKER: Caller = {
  name: "w",
  permissions: new Set(["jobs:submit", "runs:start", "runs:read", "runs:signal", "payloads:read"]),
};
const compiled = compileWorkflow({ name: "f", steps: {}, function: { task: "function:f" } });
assert(compiled.kind === "program");
const { program } = compiled;

export interface World {
  readonly nowMs: number;
  readonly runs: MemoryRun[];
  readonly entries: Entry[];
  newId(): string;
  /** Does something after a random delay, and not before `dueMs`. */
  later(act: () => void, dueMs?: number): void;
  /** @returns cancels it */
  startJob(run: MemoryRun, job: decision.StartedJob): (sparesBegun?: boolean) => void;
}

export class MemoryRun {
  readonly id: string;
  input: string;
  state = initialState(program);
  records: (history.StepRecord & { revision: number })[] = [];
  revision = 0;
  generation = 1;
  pause: string | undefined;
  end: decision.RunEnd | undefined;
  isCutShort = false;
  #onEnd: ((end: decision.RunEnd) => void) | undefined;
  readonly #world: World;
  /** By name and payload. */
  readonly #arrivals = new Map<string, number | undefined>();
  readonly #replies = new Map<number | undefined, unknown>();
  readonly #published = new Map<string | undefined, unknown>();
  readonly #stops = new Map<number, (sparesBegun?: boolean) => void>();

  constructor(world: World, input: string) {
    this.#world = world;
    this.id = world.newId();
    this.input = input;
    world.runs.push(this);
  }

  tell(happening: decision.RunEvent, turns?: readonly string[]): void {
    if (this.end === undefined) this.decide(happening, turns);
  }

  reply(name: string, payload: unknown): unknown {
    return this.#replies.get(this.#arrivals.get(`${name} ${String(payload)}`));
  }

  published(name: string): unknown {
    return this.#published.get(name);
  }

  /** Reopens a run that has ended. @param turns limited steps that may ask again */
  decide(happening: decision.RunEvent, turns: readonly string[] = []): FunctionDraft {
    const run = this.#draft(happening);
    if (happening.kind === "signalled")
      this.#arrivals.set(`${happening.signal} ${String(happening.payload)}`, run.own.lastArrival);
    wakeLimitedSteps(run, turns);
    for (const child of run.runs) this.#startChild(run, child);
    const isDue = decider.isDue(run);
    listUnresolved(run, this.records);
    if (run.anew !== undefined) {
      [this.records, this.input] = [[], run.anew.input ?? this.input];
      this.generation += 1;
    }
    if (isDue) decider.activate(run, this.input, this.generation);
    if (happening.kind === "cancelled" && happening.isForced === true) this.isCutShort = true;
    this.#write(run);
    return run;
  }

  checkpoint(
    jobId: string,
    known: number,
    sent: wire.NewStepRecord[],
    isCancelled: boolean,
    planRequest?: wire.PlanRequest,
  ) {
    if (this.end !== undefined || this.state.function?.job?.id !== jobId) return undefined;
    const isHeld = isCancelled || (this.pause !== undefined && this.state.ending === undefined);
    const unknown = () => this.records.filter(({ revision }) => revision > known);
    const checked = sent.map((one) =>
      checkRecord(recordFromMessage(one, BYTES_MAX), WORKER, BYTES_MAX),
    );
    const records = acceptedRecords(checked, unknown(), isHeld).flatMap((one) => {
      if (one.limits === undefined) return one.release === undefined ? one : [];
      // Other runs have the permits about half of the time.
      const last = this.records.findLast(({ name }) => name === one.record.name);
      return answerTo(one, last?.state === "due" || this.revision % 2 === 0 ? {} : undefined);
    });
    if (records.length > 0) this.decide({ kind: "checkpointed", records });
    const flags = { isHeld, isStale: false, hasMore: false };
    const page = { revision: this.revision, records: unknown().map(recordMessage) };
    const plan = planRequest ? [...history.planOf(this.records, planRequest)] : [];
    return { jobId, attempt: 0, ...flags, ...page, plan };
  }

  /** The steps of this run and its children about which a retry still needs decisions. */
  questions(decisions: readonly RetryDecision[] = []) {
    return undecidedOf(questionsOf(this.#tree(), { kind: "retried", decisions }));
  }

  /** Retries a run that has ended, as the transaction of a repair does. */
  retry(decisions: readonly RetryDecision[] = []): void {
    const tree = this.#tree();
    const asked = questionsOf(tree, { kind: "retried", decisions });
    if (undecidedOf(asked).length > 0) throw new UndecidedRepair(undecidedOf(asked));
    const orders = instructionsOf(asked);
    const retried = { kind: "retried", instructions: orders.get(tree.top)?.instructions } as const;
    // A refusal must come before the children are changed.
    this.#draft(retried);
    for (const [{ id }, { instructions: answers, isRevisited }] of orders) {
      const child = this.#world.runs.find((run) => run.id === id && run !== this);
      Object.assign(child?.state ?? {}, { answers, plan: isRevisited ? "revisited" : "asked" });
    }
    this.decide(retried);
  }

  #tree(): RunTree {
    return { top: this.#node(true), above: [], isUnknown: false, countsSiblings: true };
  }

  #node(isInvolved: boolean): TreeRun {
    const { id, generation, records, state, end } = this;
    const facts = {
      id,
      generation,
      steps: history.stepsOf(records),
      resets: history.resetsOf(records),
    };
    const survey = surveyFunction(facts, state, {});
    const finishes = this === this.#world.runs[0] && leftoversOf(facts).length > 0;
    const steps = finishes ? [] : survey.steps;
    const below = steps.flatMap((step) => {
      const { where = {}, isContinued = false } = step.children ?? {};
      const child = this.#world.runs.find((run) => "id" in where && run.id === where.id);
      const runs = child && [child.#node(isInvolved && (isContinued || step.isDiscarded))];
      return runs ? [[step, { runs, rest: "none" }] as const] : [];
    });
    const answers = state.answers ?? [];
    return {
      id,
      survey: { ...survey, steps },
      outcome: end?.state ?? null,
      isInvolved,
      answers,
      below: new Map(below),
    };
  }

  #draft(happening: decision.RunEvent): FunctionDraft {
    const world = this.#world;
    const read = decider.needsHistory(this.state.function, happening) ? this.records : [];
    const facts = {
      ...{ id: this.id, generation: this.generation, revision: this.revision + 1 },
      ...{ startedMs: 0, nowMs: world.nowMs, payloadBytesMax: BYTES_MAX, isWaiting: false },
      ...{ isPaused: this.pause !== undefined, isMismatched: this.pause !== undefined },
      newId: () => world.newId(),
      ...{ steps: history.stepsOf(read), resets: history.resetsOf(read) },
      leftoverChildId: undefined,
    };
    const run = new FunctionDraft(program, facts, copyState(this.state));
    decider.takeEvent(run, happening);
    return run;
  }

  #write(run: FunctionDraft): void {
    const world = this.#world;
    const revision = (this.revision += 1);
    [this.state, this.end] = [run.state, run.end];
    this.pause = run.isResumed || run.end ? undefined : (run.pause?.reason ?? this.pause);
    for (const record of run.records) {
      const stored = { ...record, revision, number: this.records.length + 1, atMs: world.nowMs };
      this.records.push(JSON.parse(JSON.stringify(stored)));
      if (record.kind === "step" && record.waitsFor !== undefined)
        world.later(() => this.tell({ kind: "woken" }, [record.name]));
      const { kind, target, arrival, output } = record;
      if (output === undefined) continue;
      if (kind === "publish") this.#published.set(target, JSON.parse(output));
      if (kind === "reply" && !this.#replies.has(arrival))
        this.#replies.set(arrival, JSON.parse(output));
    }
    for (const outgoing of run.outgoing) world.later(() => this.#relay(outgoing));
    for (const job of run.jobs) this.#stops.set(job.step, world.startJob(this, job));
    for (const { step, what, dueMs } of run.timers) {
      const due =
        what === "wake" ? { kind: "woken" as const } : { kind: "due" as const, step, what };
      world.later(() => this.tell(due), dueMs);
    }
    for (const step of run.stopped) this.#stops.get(step)?.();
    for (const step of run.withdrawn) this.#stops.get(step)?.(true);
    if (run.end !== undefined) this.#onEnd?.(run.end);
  }

  /** The other run is a clerk, who charges once for each message id. */
  #relay([id, request]: FunctionDraft["outgoing"][number]): void {
    const [step] = waitsOf(this.state.function).find(([, wait]) => wait.outgoingId === id) ?? [];
    if (step === undefined) return;
    if (request.kind !== "join")
      this.#world.entries.push({
        kind: "charge",
        id: JSON.parse(request.payload),
        key: request.id,
        scope: "clerk",
        isUndoable: false,
      });
    const end = () =>
      this.tell({
        kind: "ended",
        step,
        state: "succeeded",
        result: JSON.stringify({ runId: LOWEST_ID }),
      });
    if (request.kind === "send") end();
    else this.#world.later(end);
  }

  #startChild(run: FunctionDraft, { step, input, earlier }: decision.StartedChild): void {
    const world = this.#world;
    const old = world.runs.find(
      ({ id }) => earlier && "childId" in earlier && id === earlier.childId,
    );
    const child = old ?? new MemoryRun(world, input);
    Object.assign(run.own.waits[step] ?? {}, { workId: child.id });
    child.#onEnd = ({ state, output: result, error }) => {
      const how = { state: state === "failed" ? ("dead" as const) : state, result, error };
      child.#onEnd = undefined;
      world.later(() => this.tell({ kind: "ended", step, childId: child.id, ...how }));
    };
    this.#stops.set(step, () => {
      const isForced = this.state.isForced ?? (this.state.isCancelledAgain ? undefined : false);
      const { epoch } = child.state.function ?? {};
      world.later(() => {
        if (child.state.function?.epoch === epoch)
          child.tell({ kind: "cancelled", reason: undefined, isForced });
      });
    });
    if (child.end?.state === "succeeded" && child.state.plan !== "revisited")
      child.#onEnd(child.end);
    else child.decide({ kind: old === undefined ? "started" : "continued" });
  }
}
