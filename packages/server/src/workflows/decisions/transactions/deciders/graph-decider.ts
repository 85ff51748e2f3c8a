/**
 * The decider of graphs, which include the items of an `each` with `steps`, and workflows that run as translated steps. The rules
 * are in `decide` of graphs/domain, which has no I/O. This file calls it in a loop: it reads the stored values that `decide` asks for,
 * starts child runs, and feeds back what is known at once, such as the failure of a child that cannot start.
 */
import { setImmediate as nextEventLoopTick } from "node:timers/promises";

import { isAtMostOnce } from "../../../../engine/jobs/domain/at-most-once.ts";
import { decide, decideBroken } from "../../../graphs/domain/decide.ts";
import type { RunEnd } from "../../../runs/domain/decision.ts";
import type { DialectFacts } from "../../../definitions/domain/dialect.ts";
import { packStep } from "../../../definitions/domain/program.ts";
import { readState } from "../../../runs/domain/run-state.ts";
import {
  CHILD_COMPENSATION_FAILED,
  COMPENSATION_FAILED,
} from "../../../graphs/domain/compensate.ts";
import { runsEndedWith } from "../../../runs/store/run-tree.ts";
import { runValueSave } from "../../../runs/store/run-value.ts";
import { startChildren, startFollower } from "../child-runs.ts";
import { messageForGraph } from "../../../mailboxes/transactions/read-messages.ts";
import { ValueReader } from "../../../runs/transactions/read-values.ts";
import type {
  Children,
  DecidedRun,
  RunDependencies,
  Writes,
} from "../../../runs/transactions/run-dependencies.ts";
import { RUN_BUDGET_MIN, type Decider } from "./decider.ts";
import { canReuse } from "../../../graphs/domain/held-steps.ts";
import { heldPause, lostWorkPause } from "../../../repair-rules/domain/retry-hint.ts";
import { pauseItself } from "../own-pause.ts";
import { GRAPH_STEPS } from "./graph-steps.ts";

export const GRAPH_DECIDER: Decider = {
  ...GRAPH_STEPS,
  hasJournal: false,
  reopensParent: ({ dialectOf }, program) => dialectOf(program).isReopenedByChild,
  openSteps: ({ open }) =>
    Object.entries(open).map(([step, execution]) => packStep({ step: Number(step), execution })),

  async decide(tx, dependencies, { row, program }, events, budget) {
    let sinceMs = 0;
    const facts = {
      ...factsOf(dependencies, row, {
        dialect: dependencies.dialectOf(program),
        budget,
        isOutOfTime: () => performance.now() - sinceMs > budget.ms,
      }),
      areChildrenUndone:
        Object.values(row.state.errors ?? {}).some(
          ({ code }) => code === CHILD_COMPENSATION_FAILED,
        ) &&
        (await runsEndedWith(tx, row.id, COMPENSATION_FAILED, CHILD_COMPENSATION_FAILED)).length ===
          0,
    };
    let values = new ValueReader(row, dependencies.values);
    const decided: Writes[] = [];
    const children: Children = { started: [], adopted: [], timers: [] };
    let state = readState(row.state, program);
    let end: RunEnd | undefined;
    let plan: DecidedRun["plan"];
    let askedStep: number | undefined;
    // An operator can reopen a finished run (`isClosed`) only to undo or dismiss an unresolved step. That command is the event `resolved`,
    // and `resolving` is set while its compensations run. The run then ends again, and without this test would start a second `onFailure`
    // run.
    const hadEnded =
      state.resolving !== undefined || (state.isClosed === true && events[0]?.kind === "resolved");
    for (let next = events; next.length > 0;) {
      sinceMs = performance.now();
      const answer = decide(program, facts, state, next, values.known);
      const tookMs = performance.now() - sinceMs;
      // `decide` is synchronous. After a long call, the server's other work gets an event-loop tick.
      if (tookMs > RUN_BUDGET_MIN.ms) await nextEventLoopTick();
      if (answer.kind === "needs") {
        await values.read(tx, answer.values);
        continue;
      }
      ({ state, end } = answer);
      plan ??= answer.plan;
      askedStep ??= answer.askedStep;
      budget.characters -= answer.spent.characters;
      budget.changes -= answer.spent.changes;
      budget.ms -= tookMs;
      next =
        answer.runs.length === 0
          ? []
          : await startChildren(tx, dependencies, row, answer.runs, children);
      // A step may have begun to wait for a message that is already in the mailbox. Nothing else would deliver that message.
      if (next.length === 0 && end === undefined && state.mailbox?.count)
        next = await messageForGraph(tx, row, program, state);
      if (next.length === 0 || answer.values.length === 0) {
        decided.push(answer);
        continue;
      }
      // Another call of `decide` follows, which reads large values from their rows. So the new values are written here instead of in
      // `writeRuns`, and a new reader forgets the old ones. Otherwise a step that starts in that call would get null, or an old value, for
      // an output that the previous call has saved.
      await runValueSave(
        tx,
        answer.values.map((value) => ({ ...value, runId: row.id })),
      );
      values = new ValueReader(row, dependencies.values);
      decided.push({ ...answer, values: [] });
    }
    if (askedStep !== undefined && end === undefined) {
      const pauseAt = canReuse(program, state, askedStep) ? heldPause : lostWorkPause;
      await pauseItself(tx, row, pauseAt(program.steps[askedStep]?.name ?? ""));
    }
    if (end !== undefined && !hadEnded && state.executionsAtFailure !== state.executions)
      await startFollower(tx, dependencies, row, program, end, { children, state });
    return { row, program, decided, children, state, end, plan: plan ?? [] };
  },

  async breakOff(tx, dependencies, { row, program }, error) {
    // Only steps with compensations can be unresolved.
    if (program.steps.every(({ compensates }) => compensates === undefined)) return undefined;
    const facts = factsOf(dependencies, row, {
      dialect: dependencies.dialectOf(program),
      budget: RUN_BUDGET_MIN,
    });
    const values = new ValueReader(row, dependencies.values);
    for (;;) {
      const answer = decideBroken(
        program,
        facts,
        readState(row.state, program),
        error,
        values.known,
      );
      if (answer.kind === "decided") return answer;
      await values.read(tx, answer.values);
    }
  },
};

function factsOf(
  dependencies: RunDependencies,
  row: DecidedRun["row"],
  { dialect, budget, isOutOfTime }: Pick<DialectFacts, "dialect" | "budget" | "isOutOfTime">,
): DialectFacts {
  return {
    id: row.id,
    input: row.input ?? undefined,
    correlationId: row.correlation_id ?? undefined,
    startedMs: row.started_ms,
    nowMs: row.now_ms,
    isPaused: row.is_paused,
    isWaiting: row.is_waiting,
    payloadBytesMax: dependencies.payloadBytesMax,
    dialect,
    budget,
    isOutOfTime,
    isAtMostOnce: (task) => isAtMostOnce(dependencies.knownTask(row.namespace_id, task)),
    approvalUrl: (step, executions) =>
      dependencies.links.placeholder(
        { runId: row.id, step, executions, generation: row.generation },
        row.now_ms,
      ),
  };
}
