/** Plays the entries of a core case. README.md has their format. */
import assert from "node:assert/strict";

import { recoveryOf } from "../../packages/sdk/src/functions/compensation.ts";
import { baseOf } from "../../packages/sdk/src/functions/core/cursor.ts";
import { misuse, type Failure } from "../../packages/sdk/src/functions/core/failure.ts";
import { History } from "../../packages/sdk/src/functions/core/history.ts";
import { Lifecycle } from "../../packages/sdk/src/functions/core/lifecycle.ts";
import { Replay } from "../../packages/sdk/src/functions/core/replay.ts";
import { Scheduler, type StepCommand } from "../../packages/sdk/src/functions/core/scheduler.ts";
import {
  instantly,
  posting,
  Step,
  type StepSpec,
} from "../../packages/sdk/src/functions/core/step.ts";
import { StepRecord, type NewStepRecord } from "../../packages/sdk/src/gen/baton/v1/function.ts";

export interface Case {
  name: string;
  history?: string[];
  renamed?: Record<string, string>;
  removed?: string[];
  isCodeChanged?: boolean;
  codeVersion?: string;
  script: Entry[];
}

export interface Entry extends Partial<
  Record<"create" | "race" | "attempted" | "unhandled", string>
> {
  end?: "returned" | "continued" | Failure["kind"];
  records?: string[];
  planned?: string[];
  expect?: string[];
}

const KINDS = new Set([
  "sleep",
  "signal",
  "approval",
  "task",
  "workflow",
  "stop",
  "race",
  "failure",
]);
const STATES = new Set([
  "due",
  "running",
  "waiting",
  "succeeded",
  "failed",
  "cancelled",
  "skipped",
  "reset",
]);
const CODE = instantly(() => 0);

function read(line: string) {
  const [first = "", ...words] = line.split(" ");
  const name = first.replaceAll("_", " ");
  const valueOf = (key: string) => words.find((one) => one.startsWith(`${key}=`))?.split("=")[1];
  const kind = words.find((one) => KINDS.has(one)) ?? "step";
  const target =
    valueOf("target") ?? (kind === "signal" ? baseOf(name).slice("signal:".length) : "");
  const state = words.find((one) => STATES.has(one));
  return {
    name,
    words,
    kind,
    target,
    state,
    codeVersion: valueOf("code"),
    after: Number(valueOf("after") ?? 0),
  };
}

export class Machine {
  readonly replay: Replay;
  readonly lifecycle: Lifecycle<Step>;
  readonly scheduler: Scheduler;
  /** The history so far. */
  readonly records: StepRecord[] = [];

  constructor({
    history: lines = [],
    renamed = {},
    removed = [],
    isCodeChanged = false,
    codeVersion,
  }: Case) {
    const history = new History();
    for (const line of lines) history.add(this.#recordOf(line));
    this.replay = new Replay(history, { renamed, removed });
    this.lifecycle = new Lifecycle(this.replay, {
      isCodeChanged: (step) => history.hasOtherCode(codeVersion, !isCodeChanged, step) === true,
    });
    this.scheduler = new Scheduler(this.replay, {
      ...{ codeVersion: undefined, keyOf: () => "" },
      intentOf: (step) => this.lifecycle.intentOf(step),
    });
  }

  apply({ create, race, attempted, end, records, planned, unhandled }: Entry): void {
    const { replay, lifecycle } = this;
    const { name, words, kind, target, state } = read(create ?? race ?? attempted ?? "");
    if (create !== undefined) {
      const undo = words.includes("undo") && { by: "result" as const, run: () => 0, policy: CODE };
      const step = this.#create(
        {
          ...{ name, kind, target, work: kind === "step" ? CODE : posting("{}") },
          ...(undo && { undo, isIdempotent: words.includes("idempotent") }),
        },
        words.includes("cleanup"),
      );
      if (!words.includes("unawaited")) lifecycle.awaited(step);
    } else if (race !== undefined) {
      const step = this.#create({ name, kind: "race", work: posting("0"), losers: words }, true);
      lifecycle.raced(
        step,
        words.flatMap((loser) => replay.open.get(loser) ?? []),
      );
    } else if (attempted !== undefined) {
      const step =
        [...this.scheduler.running].find((one) => one.name === name) ?? assert.fail(name);
      this.scheduler.attempted(
        step,
        state === undefined ? undefined : step.record({ state, attempts: 1 }),
      );
    } else if (end === "returned" || end === "continued")
      lifecycle.ended({ kind: end, value: null });
    else if (end !== undefined) lifecycle.ended({ kind: "threw", failure: misuse("", end) });
    else if (unhandled !== undefined) lifecycle.unhandled([unhandled]);
    else if (records !== undefined) replay.add(records.map((line) => this.#recordOf(line)));
    else
      lifecycle.planned(
        (planned ?? []).map((one) => ({
          step: one.replace("recover ", ""),
          isRecovery: one.includes(" "),
        })),
      );
  }

  /** The commands up to the first that needs an event. */
  *commands(): Generator<string> {
    const { replay, lifecycle, scheduler } = this;
    const text = (commands: readonly StepCommand[]) =>
      commands.map(({ kind, step }) => `${kind} ${step.name}`);
    for (;;) {
      const next = lifecycle.next();
      if (next?.kind === "start" || next?.kind === "plan") return yield next.kind;
      if (next?.kind === "resolve" || next?.kind === "reject")
        return yield `${next.kind} ${next.step.name}`;
      if (next?.kind === "cancel" && next.steps.length > 0)
        return yield `cancel ${next.steps.map(({ name }) => name).join(" ")}`;
      if (next?.kind === "record") replay.enter(new Step(next.spec, next.spec.name, replay));
      if (next?.kind === "recover" || next?.kind === "compensate") {
        const { kind, step } = next;
        const spec = {
          ...recoveryOf(step),
          name: `${step.name}.${kind}`,
          isRecovery: kind === "recover",
        };
        replay.enter(new Step(spec, spec.name, replay));
        yield `${kind} ${step.name}`;
      }
      if (next !== undefined) continue;
      const { end, departure } = lifecycle;
      const unread =
        end && "unread" in end && end.unread?.length ? ` unread ${end.unread.join(" ")}` : "";
      if (end !== undefined)
        return yield end.kind === "mismatch"
          ? "pause"
          : `end ${end.kind}${unread}${"warning" in end && end.warning ? " with a warning" : ""}`;
      yield* text(scheduler.schedule());
      if (!scheduler.hasRecords) return yield departure === undefined ? "wait" : "pause";
      const sent = scheduler.send();
      yield `commit ${sent.map(describeRecord).join(" + ")}`;
      const records = sent.flatMap(({ record, sparesBegun }) =>
        record && !sparesBegun ? this.#append(record) : [],
      );
      const ack = {
        jobId: "",
        attempt: 1,
        revision: 0,
        isStale: false,
        isHeld: false,
        hasMore: false,
      };
      yield* text(scheduler.acknowledged({ ...ack, records, plan: [] }, true));
    }
  }

  #create(spec: StepSpec, isCleanUp: boolean): Step {
    const step = Object.assign(new Step(spec, this.replay.nameOf(spec.name), this.replay), {
      isCleanUp,
    });
    this.lifecycle.created(step);
    return step;
  }

  #append(fields: Partial<StepRecord>): StepRecord {
    const record = StepRecord.fromPartial({ ...fields, number: this.records.length + 1 });
    this.records.push(record);
    return record;
  }

  #recordOf(line: string): StepRecord {
    const { words, state = "", ...head } = read(line);
    return this.#append({
      ...{ ...head, state, attempts: Number(state === "running") },
      output: state === "succeeded" ? Buffer.from("1") : undefined,
      compensates: /^(.*)\.(compensate|recover)$/.exec(head.name)?.[1] ?? "",
      isUndoable: words.includes("undo"),
      failsUnhandled: words.includes("watched") || undefined,
      isInDoubt: words.includes("doubt") || undefined,
      isIdempotent: words.includes("undo") ? words.includes("idempotent") : undefined,
    });
  }
}

function describeRecord({ record, sparesBegun, returned }: NewStepRecord): string {
  const signals = returned.map(({ name }) => ` returning ${name}`).join("");
  return `${record?.name} ${record?.state}${sparesBegun ? " unless begun" : ""}${signals}`;
}
