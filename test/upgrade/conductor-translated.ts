/** Executions that 7599a007 has started. After the upgrade they come to what later releases do otherwise. */

import {
  anEchoServer,
  api,
  finishFirstTwins,
  typed,
  work,
  type TwinCase,
} from "./conductor-twins.ts";
import { eventually, type Site, type Work } from "./upgrade.ts";

const HALT = typed("WAIT", "halt");
const input = {
  items: [{ n: 5, a: null }, { n: "5", a: 1 }, { n: 2 }, { n: 1 }],
  byName: { x: { n: 5 }, y: { n: 1 } },
  path: "[?(@.n > 1)].length()",
};
const PATHS = {
  count: "${workflow.input.items[?(@.n > 1)].length()}",
  all: "${workflow.input.items[*].length()}",
  members: "${workflow.input.byName[?(@.n > 1)]}",
  exists: "${workflow.input.items[?(@.a)].n}",
  equal: "${workflow.input.items[?(@.n == 5)].n}",
  slice: "${workflow.input.items[-2:1]}",
  text: "there are ${workflow.input.items..n.length()}",
  absent: "${workflow.input.coupon}",
};
const choice = (tasks: readonly object[], by = PATHS.count): object =>
  typed(
    "SWITCH",
    "choice",
    { by },
    {
      ...{ evaluatorType: "value-param", expression: "by" },
      ...{ decisionCases: { [by.replace(PATHS.count, "2")]: tasks }, defaultCase: [work("wrong")] },
    },
  );
const child = (reference: string, subWorkflowParam: object, parameters = {}): object =>
  typed("SUB_WORKFLOW", reference, parameters, { subWorkflowParam });
const fork = (name: string, parameters: object, more = {}): readonly object[] => [
  typed("FORK_JOIN_DYNAMIC", name, parameters, more),
  typed("JOIN", `${name}_join`),
];
/** Forks the tasks in the input `tasks`. */
const FORK = fork(
  "fork",
  { tasks: "${workflow.input.tasks}", inputs: {} },
  {
    dynamicForkTasksParam: "tasks",
    dynamicForkTasksInputParamName: "inputs",
  },
);
const outputsOf = (references: readonly string[]): object => ({
  outputParameters: Object.fromEntries(references.map((one) => [one, `\${${one}.output}`])),
});

/** One task for each rule. */
function changedRules(uri: string): { readonly tasks: readonly object[] } {
  const http = (reference: string, request: object): object =>
    typed("HTTP", reference, { http_request: { uri, ...request } });
  const expression = "({ none: undefined, mean: 0 / 0 })";
  const branches = { forkTaskName: "$CASE-work", forkTaskInputs: [{ n: 1 }] };
  const tasks = [
    work("paths", PATHS),
    work("nested", { count: "${workflow.input.items${workflow.input.path}}" }),
    choice([work("chosen")]),
    http("text", { method: "POST", body: "text", headers: { list: ["a", "b"] } }),
    http("get", { uri: `${uri}slow`, method: "GET", body: { n: 1 }, readTimeOut: 1 }),
    typed("INLINE", "script", { evaluatorType: "javascript", expression }),
    typed("LAMBDA", "lambda", { scriptExpression: `return ${expression}` }),
    typed("JSON_JQ_TRANSFORM", "jq", { queryExpression: "empty" }),
    child("sub", { name: "$CASE-leaf", priority: 3 }),
    ...fork("one", branches),
    ...fork("two", branches),
  ];
  const shown = "paths nested choice text get script lambda jq sub one_join two_join";
  return { tasks, ...outputsOf(shown.split(" ")) };
}

const LEAF = {
  name: "$CASE-leaf",
  inputTemplate: { unused: 1 },
  tasks: [work("leaf", { given: "${workflow.input}" })],
};

function casesOf(uri: string): Readonly<Record<string, TwinCase>> {
  const { tasks, ...more } = changedRules(uri);
  const definition = { name: "$CASE-child", tasks, ...more };
  const passed = Object.fromEntries(
    Object.keys(input).map((key) => [key, `\${workflow.input.${key}}`]),
  );
  const common = { children: [LEAF], start: { input, priority: 7 } };
  const skip: TwinCase["after"] = (site, { workflowInstanceId: id }) =>
    api(site, `workflow/${id}/skiptask/halt`, {}, "PUT");
  return {
    "the old rules": { ...common, tasks: [HALT, ...tasks], more },
    "the old rules in a registered child": {
      ...common,
      children: [LEAF, definition],
      tasks: [HALT, child("main", { name: definition.name }, passed)],
    },
    "the old rules in an inline child": {
      ...common,
      tasks: [HALT, child("main", { name: "inline", workflowDefinition: definition }, passed)],
    },
    "the old rules in a child that comes as data": {
      ...common,
      start: { priority: 7, input: { ...input, definition } },
      tasks: [
        HALT,
        child(
          "main",
          { name: "given", workflowDefinition: "${workflow.input.definition}" },
          passed,
        ),
      ],
    },
    "the old rules in a dynamic fork": {
      ...common,
      start: {
        priority: 7,
        input: {
          ...input,
          tasks: [work("paths", PATHS), choice([work("chosen", PATHS)], `of ${PATHS.count}`)],
        },
      },
      tasks: [HALT, ...FORK],
    },
    "the retries of the task that a DYNAMIC chooses": {
      taskDefs: [
        { name: "$CASE-work", retryCount: 1, retryDelaySeconds: 0, inputTemplate: { more: 1 } },
      ],
      tasks: [
        HALT,
        typed(
          "DYNAMIC",
          "main",
          { task: "$CASE-work", fails: true },
          { dynamicTaskNameParam: "task" },
        ),
      ],
      status: "FAILED",
    },
    "a task that a handler completes": {
      tasks: [HALT],
      after: async (site, { workflowInstanceId: id }) => {
        await api(site, "workflow/tell", { id });
        await eventually("the handler", async () =>
          (await api(site, `workflow/${id}/status`)).includes("COMPLETED"),
        );
      },
    },
    "a task that is skipped": { tasks: [work("halt"), work("next")], after: skip },
  };
}

export async function leaveTranslatedExecutions(site: Site): Promise<readonly Work[]> {
  await site.left("tell", async () => {
    const tell = typed("EVENT", "paid", { id: "${workflow.input.id}" }, { sink: "conductor" });
    await api(site, "metadata/workflow", { name: "tell", tasks: [tell] });
    const task = { workflowId: "${id}", taskRefName: "halt", output: { paid: true } };
    await api(site, "event", {
      ...{ name: "told", event: "conductor:tell:paid", active: true },
      actions: [{ action: "complete_task", complete_task: task }],
    });
  });
  const leave = await finishFirstTwins(site, casesOf(await anEchoServer(site)));
  return leave();
}
