/** Executions that 3ab34cf7 has started, halted in every kind of task. */
import {
  anEchoServer,
  api,
  finishFirstTwins,
  poll,
  typed,
  update,
  work,
  type TwinCase,
} from "./conductor-twins.ts";
import { eventually, type Site, type Work } from "./upgrade.ts";

const start = { input: { items: [{ n: 5 }, { n: "5" }, { n: 1 }], by: "a" }, priority: 7 };
/** These differ in the executions of 7599a007. */
const PATHS = {
  lengths: "${workflow.input.items[*].length()}",
  equal: "${workflow.input.items[?(@.n == 5)].n}",
};
const HALT = work("halt", { n: 1 });
const PAIR = [HALT, work("second", { ...PATHS, n: "${halt.output.n}" })];
const CHILD = { name: "$CASE-child", inputTemplate: { more: 1 }, tasks: PAIR };
const BY = { by: "${workflow.input.by}" };
const CHOICE = { decisionCases: { a: PAIR }, defaultCase: [work("wrong")] };
const ITEMS = { items: "${workflow.input.items}" };

const polled: NonNullable<TwinCase["before"]> = (site, task) =>
  eventually("a poll", async () => (await poll(site, task)) !== undefined);

const CASES: Readonly<Record<string, TwinCase>> = {
  "a scheduled task": { tasks: PAIR },
  "a polled task": { tasks: PAIR, before: polled },
  "a task that waits for its callback": {
    taskDefs: [{ name: "$CASE-work", concurrentExecLimit: 1 }],
    tasks: PAIR,
    before: async (site, task) => {
      await polled(site, task);
      await update(site, task, "IN_PROGRESS", {
        callbackAfterSeconds: 86_400,
        outputData: { id: 7 },
      });
    },
    after: (site, { workflowInstanceId: id }) => api(site, `workflow/${id}/resetcallbacks`, {}),
  },
  "a task that has failed": {
    tasks: [work("halt", { n: 1 }, { retryCount: 0 }), ...PAIR.slice(1)],
    before: (site, task) => update(site, task, "FAILED", { outputData: { id: 7 } }),
    after: (site, { workflowInstanceId: id }) => api(site, `workflow/${id}/retry`, {}),
  },
  "a pause": {
    tasks: PAIR,
    before: (site, { workflowInstanceId: id }) => api(site, `workflow/${id}/pause`, {}, "PUT"),
    after: (site, { workflowInstanceId: id }) => api(site, `workflow/${id}/resume`, {}, "PUT"),
  },
  DYNAMIC: {
    tasks: [typed("DYNAMIC", "halt", { task: "$CASE-work" }, { dynamicTaskNameParam: "task" })],
  },
  WAIT: { tasks: [typed("WAIT", "halt"), work("second", PATHS)] },
  HUMAN: { tasks: [typed("HUMAN", "halt"), work("second", PATHS)] },
  FORK_JOIN: {
    tasks: [
      typed("FORK_JOIN", "fork", {}, { forkTasks: [PAIR, [typed("NOOP", "done")]] }),
      typed("JOIN", "join", {}, { joinOn: ["second", "done"] }),
    ],
  },
  FORK_JOIN_DYNAMIC: {
    tasks: [
      typed(
        "FORK_JOIN_DYNAMIC",
        "one",
        { tasks: [HALT], inputs: {} },
        { dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      ),
      typed("JOIN", "one_join"),
      typed("FORK_JOIN_DYNAMIC", "two", { forkTaskName: "$CASE-work", forkTaskInputs: [PATHS] }),
      typed("JOIN", "two_join"),
    ],
  },
  SWITCH: {
    tasks: [
      typed("SWITCH", "main", BY, { evaluatorType: "value-param", expression: "by", ...CHOICE }),
    ],
  },
  "DECISION and EXCLUSIVE_JOIN": {
    tasks: [
      typed("DECISION", "main", BY, { caseValueParam: "by", ...CHOICE }),
      typed("EXCLUSIVE_JOIN", "join", {}, { joinOn: ["second", "wrong"] }),
    ],
  },
  "DO_WHILE and SET_VARIABLE": {
    tasks: [
      typed(
        "DO_WHILE",
        "main",
        {},
        {
          loopCondition: "var n = $.main.iteration; n < 2",
          loopOver: [
            typed("SET_VARIABLE", "set", { n: "${main.output.iteration}" }),
            work("halt", { n: "${workflow.variables.n}" }),
          ],
        },
      ),
    ],
  },
  SUB_WORKFLOW: {
    children: [CHILD],
    tasks: ["one", "two"].map((name) =>
      typed("SUB_WORKFLOW", name, ITEMS, { subWorkflowParam: { name: CHILD.name } }),
    ),
  },
  "an inline SUB_WORKFLOW": {
    tasks: ["one", "two"].map((name) =>
      typed("SUB_WORKFLOW", name, ITEMS, { subWorkflowParam: { name, workflowDefinition: CHILD } }),
    ),
  },
  "START_WORKFLOW and TERMINATE": {
    children: [{ name: CHILD.name, tasks: [typed("NOOP", "done")] }],
    tasks: [
      HALT,
      typed("START_WORKFLOW", "start", { startWorkflow: { name: CHILD.name } }),
      typed("TERMINATE", "end", { terminationStatus: "COMPLETED", workflowOutput: PATHS }),
    ],
  },
  "a failure workflow": {
    children: [{ name: CHILD.name, tasks: [typed("NOOP", "done")] }],
    tasks: [work("halt", { fails: true }, { retryCount: 0 })],
    more: { failureWorkflow: CHILD.name },
    status: "FAILED",
  },
};

/** These halt because their queue is paused. */
function systemCases(uri: string): typeof CASES {
  const expression = "({ none: undefined, mean: 0 / 0 })";
  const request = { uri, method: "GET", body: "text", headers: { list: ["a", "b"] } };
  const halts = {
    HTTP: [{ http_request: request }],
    INLINE: [{ evaluatorType: "javascript", expression }],
    LAMBDA: [{ scriptExpression: `return ${expression}` }],
    JSON_JQ_TRANSFORM: [{ queryExpression: "empty" }],
    EVENT: [{ n: 1 }, { sink: "conductor" }],
  };
  return Object.fromEntries(
    Object.entries(halts).map(([type, given]) => [
      type,
      { tasks: [typed(type, "halt", ...given), ...PAIR.slice(1)] },
    ]),
  );
}

/** @returns what starts the twins; the queue `system` must be paused by then */
export async function finishInterpretedExecutions(
  site: Site,
): Promise<() => Promise<readonly Work[]>> {
  const cases = Object.entries({ ...CASES, ...systemCases(await anEchoServer(site)) });
  return finishFirstTwins(
    site,
    Object.fromEntries(cases.map(([name, one]) => [name, { ...one, start }])),
  );
}
