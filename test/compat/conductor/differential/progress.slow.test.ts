/** Generated scenarios on Baton alone, also beyond the actions at which a bug of Conductor ends the comparison. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { SEED } from "../../../../packages/server/test/seed.ts";
import { aStage } from "../../../stage.ts";
import { aBaton } from "./a-baton.ts";
import { generateScenario } from "./generator/generate.ts";
import { aMock } from "./mock.ts";
import { outlineOf } from "./outline.ts";
import { perform } from "./perform.ts";
import { nextAction } from "./policy.ts";
import type { Action, Scenario } from "./scenario.ts";
import { Session, type Target } from "./session.ts";
import { runningTimer } from "./settled.ts";
import {
  childOf,
  entryOf,
  executionsOf,
  hasFailed,
  isForWorkers,
  isOpen,
  tasksOf,
  type Entry,
  type State,
  type TaskEntry,
} from "./state.ts";

const SCENARIOS = Number(process.env["BATON_TEST_SCENARIOS"] ?? 30);
const SETTLE_MS_MAX = 60_000;

function isAwaited(state: State, task: TaskEntry): boolean {
  if (task.type === "SUB_WORKFLOW") return isOpen(entryOf(state, childOf(task)));
  const isTimed = JSON.stringify(task.fields["inputData"] ?? {}).includes('"duration"');
  return isForWorkers(task) || task.type === "HUMAN" || (task.type === "WAIT" && !isTimed);
}

function faultOf(state: State, { key, status }: Entry): string | undefined {
  const tasks = tasksOf(state, key);
  const open = tasks.filter(isOpen);
  const working = open.filter(({ type }) => !["JOIN", "DO_WHILE", "EXCLUSIVE_JOIN"].includes(type));
  if (new Set(open.map(({ fields }) => fields["referenceTaskName"])).size < open.length)
    return `${key} runs a task twice`;
  if (status === "PAUSED") return undefined;
  if (status === "RUNNING") {
    const isWaiting = working.length > 0 && working.every((task) => isAwaited(state, task));
    return isWaiting ? undefined : `${key} waits for no worker, person or child`;
  }
  if (open.length > 0) return `${key} has ended with open tasks`;
  const isTerminated = tasks.some(({ type }) => type === "TERMINATE");
  const isLeft = (task: TaskEntry): boolean => hasFailed(task) && task.fields["retried"] !== true;
  return status === "COMPLETED" && !isTerminated && tasks.some(isLeft)
    ? `${key} has completed with a task that failed`
    : undefined;
}

async function play(target: Target, scenario: Scenario): Promise<void> {
  const session = new Session(target);
  const outline = outlineOf(scenario);
  const actions: Action[] = [];
  let state: State = {};
  for (let action: Action | undefined = { kind: "start" }; action !== undefined;) {
    actions.push(action);
    const { status } = await perform(session, scenario, state, action);
    assert.ok(Number(status ?? 200) < 500, JSON.stringify(actions));
    for (const untilMs = Date.now() + SETTLE_MS_MAX; ; await sleep(100)) {
      const read = (state = await session.read());
      const faults = executionsOf(read).flatMap((one) => faultOf(read, one) ?? []);
      const fault = faults[0] ?? runningTimer(outline, read);
      if (fault === undefined) break;
      const tasks = tasksOf(read).map((task) => `${task.key} ${task.status}`);
      assert.ok(Date.now() < untilMs, [fault, JSON.stringify(actions), ...tasks].join("\n"));
    }
    session.keep();
    const { taskKeys } = session;
    action = nextAction({
      policy: scenario.policy,
      outline,
      state,
      taskKeys,
      step: actions.length,
    });
  }
}

it(
  "no execution gets stuck, runs a task twice or hides a failure",
  { concurrency: 6 },
  async (t) => {
    const stage = aStage(t);
    const baton = { url: await aBaton(stage), mockOrigin: await aMock(stage) };
    await Promise.all(
      Array.from({ length: SCENARIOS }, (_, index) =>
        t.test(`in scenario ${index + 1}`, () => play(baton, generateScenario(SEED, index + 1))),
      ),
    );
  },
);
