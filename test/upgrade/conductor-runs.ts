/** Conductor executions halted inside every type of task. Types that take no time stand before and after a halt. */
import assert from "node:assert/strict";

import { api, typed } from "./conductor-twins.ts";
import { eventually, LATER_MS, type Site, type Work } from "./upgrade.ts";

/** The tasks follow a SIMPLE one. `workflow.input.of` is the name of the case. */
interface ExecutionCase {
  readonly tasks: readonly object[];
  /** The calls of the task before the upgrade, and after it. */
  readonly calls?: readonly [readonly unknown[], readonly unknown[]];
  readonly halt?: (site: Site) => Promise<unknown>;
  /** @param before the execution as the release showed it */
  readonly resume?: (site: Site, before: Execution) => Promise<unknown>;
  /** A template for the workflow's output, and its value in the end. */
  readonly output: readonly [unknown, unknown];
}

interface Execution {
  readonly workflowId: string;
  readonly status: string;
  readonly output: unknown;
  readonly tasks: readonly {
    readonly taskId: string;
    readonly referenceTaskName: string;
    readonly status: string;
  }[];
}

const OF = "${workflow.input.of}";
const VALUE = "${main.output.value}";
const call = (reference: string, value: unknown, more: object = {}): object =>
  typed("SIMPLE", reference, { of: OF, value }, { name: "step", ...more });
const PAIR = [call("first", "halt"), call("second", "after ${first.output.value}")];
const OF_PAIR = {
  calls: [["halt"], ["after halt"]],
  output: ["${second.output.value}", "after halt"],
} as const;
const CHOICE = { decisionCases: { before: PAIR }, defaultCase: [call("wrong", "wrong")] };
const CHOSEN = { by: "${before.output.value}" };
const BY_REFERENCE = {
  resume: (site: Site, { workflowId }: Execution) =>
    api(site, `tasks/${workflowId}/main/COMPLETED`, { value: 1 }),
  output: [VALUE, 1],
} as const;

const CASES: Readonly<Record<string, ExecutionCase>> = {
  SIMPLE: { tasks: PAIR, ...OF_PAIR },
  "SIMPLE-before-its-poll": {
    tasks: [typed("SIMPLE", "main", {}, { name: "unpolled" })],
    resume: (site, before) => poll(site, "unpolled").then(() => complete(site, before)),
    output: [VALUE, 1],
  },
  "SIMPLE-after-its-poll": {
    tasks: [typed("SIMPLE", "main", {}, { name: "polled" })],
    halt: (site) => poll(site, "polled"),
    resume: complete,
    output: [VALUE, 1],
  },
  DYNAMIC: {
    tasks: [
      typed(
        "DYNAMIC",
        "main",
        { task: "step", of: OF, value: "halt" },
        { dynamicTaskNameParam: "task" },
      ),
    ],
    calls: [["halt"], []],
    output: [VALUE, "halt"],
  },
  FORK_JOIN: {
    tasks: [
      typed("FORK_JOIN", "main", {}, { forkTasks: [PAIR, [typed("NOOP", "done")]] }),
      typed("JOIN", "join", {}, { joinOn: ["second", "done"] }),
    ],
    ...OF_PAIR,
    output: ["${join.output.second.value}", "after halt"],
  },
  FORK_JOIN_DYNAMIC: {
    tasks: [
      typed(
        "FORK_JOIN_DYNAMIC",
        "main",
        {
          tasks: ["a", "b"].map((name) => typed("SIMPLE", name, {}, { name: "step" })),
          inputs: { a: { of: OF, value: "halt" }, b: { of: OF, value: "halt" } },
        },
        { dynamicForkTasksParam: "tasks", dynamicForkTasksInputParamName: "inputs" },
      ),
      typed("JOIN", "join"),
    ],
    calls: [["halt", "halt"], []],
    output: ["${join.output}", { a: { value: "halt" }, b: { value: "halt" } }],
  },
  SWITCH: {
    tasks: [
      typed("SWITCH", "main", CHOSEN, {
        evaluatorType: "value-param",
        expression: "by",
        ...CHOICE,
      }),
    ],
    ...OF_PAIR,
  },
  "DECISION-and-EXCLUSIVE_JOIN": {
    tasks: [
      typed("DECISION", "main", CHOSEN, { caseValueParam: "by", ...CHOICE }),
      typed("EXCLUSIVE_JOIN", "join", {}, { joinOn: ["second", "wrong"] }),
    ],
    ...OF_PAIR,
    output: ["${join.output.value}", "after halt"],
  },
  "DO_WHILE-and-SET_VARIABLE": {
    tasks: [
      typed("SET_VARIABLE", "begin", { next: "a" }),
      typed(
        "DO_WHILE",
        "main",
        {},
        {
          loopCondition: "$.main.iteration < 3",
          loopOver: [
            call("one", "${workflow.variables.next}"),
            typed("SET_VARIABLE", "keep", { next: "halt" }),
          ],
        },
      ),
    ],
    calls: [["a", "halt"], ["halt"]],
    output: [
      ["${main.output.iteration}", "${main.output.1.one.value}", "${main.output.3.one.value}"],
      [3, "a", "halt"],
    ],
  },
  SUB_WORKFLOW: {
    tasks: [
      typed(
        "SUB_WORKFLOW",
        "main",
        { of: OF },
        { subWorkflowParam: { name: "CHILD", version: 1 } },
      ),
    ],
    ...OF_PAIR,
    output: [VALUE, "after halt"],
  },
  START_WORKFLOW: {
    tasks: [
      typed("START_WORKFLOW", "start", { startWorkflow: { name: "CHILD", input: { of: OF } } }),
      typed("WAIT", "main"),
    ],
    ...OF_PAIR,
    ...BY_REFERENCE,
  },
  WAIT: { tasks: [typed("WAIT", "main")], ...BY_REFERENCE },
  "WAIT-for-time": {
    tasks: [typed("WAIT", "main", { duration: `${LATER_MS / 1_000} seconds` })],
    output: ["${main.status}", "COMPLETED"],
  },
  HUMAN: { tasks: [typed("HUMAN", "main")], resume: complete, output: [VALUE, 1] },
  TERMINATE: {
    tasks: [
      ...PAIR,
      typed("TERMINATE", "main", {
        terminationStatus: "COMPLETED",
        workflowOutput: { before: "before", value: "${second.output.value}" },
      }),
      call("wrong", "wrong"),
    ],
    ...OF_PAIR,
  },
};

export async function leaveExecutions(site: Site): Promise<readonly Work[]> {
  await site.left("CHILD", () =>
    api(site, "metadata/workflow", { name: "CHILD", version: 1, tasks: PAIR }),
  );
  return leaveAll(site, CASES);
}

/** Tasks that the server runs itself; their queue must be paused. @param uri answers `{"answer":42}` */
export async function leaveSystemExecutions(site: Site, uri: string): Promise<readonly Work[]> {
  const result = ["${main.output.result}", 2] as const;
  await site.left("handler", async () => {
    await api(site, "event", {
      ...{ name: "handler", event: "conductor:EVENT:main", active: true },
      actions: [
        { action: "start_workflow", start_workflow: { name: "CHILD", input: { of: "${of}" } } },
      ],
    });
  });
  return leaveAll(site, {
    HTTP: {
      tasks: [typed("HTTP", "main", { http_request: { uri, method: "GET" } })],
      output: ["${main.output.response.body.answer}", 42],
    },
    INLINE: {
      tasks: [
        typed("INLINE", "main", { evaluatorType: "javascript", expression: "$.n + 1", n: 1 }),
      ],
      output: result,
    },
    LAMBDA: {
      tasks: [typed("LAMBDA", "main", { scriptExpression: "return $.n + 1", n: 1 })],
      output: result,
    },
    JSON_JQ_TRANSFORM: {
      tasks: [typed("JSON_JQ_TRANSFORM", "main", { queryExpression: ".n + 1", n: 1 })],
      output: result,
    },
    EVENT: {
      tasks: [typed("EVENT", "main", { of: OF }, { sink: "conductor" })],
      calls: [[], ["halt", "after halt"]],
      output: ["${main.output.of}", "EVENT"],
    },
  });
}

function leaveAll(site: Site, cases: typeof CASES): Promise<readonly Work[]> {
  return Promise.all(Object.entries(cases).map(([name, one]) => leaveExecution(site, name, one)));
}

async function leaveExecution(site: Site, name: string, one: ExecutionCase): Promise<Work> {
  const {
    calls: [earlier, later] = [[], []],
    output: [template, value],
  } = one;
  const read = async (id: string): Promise<Execution> => {
    const execution: Execution = JSON.parse(await api(site, `workflow/${id}`));
    return execution;
  };
  const before = await site.left(`execution ${name}`, async () => {
    await api(site, "metadata/workflow", {
      ...{ name, version: 1, tasks: [call("before", "before"), ...one.tasks] },
      outputParameters: { before: "${before.output.value}", value: template },
    });
    const id = await api(site, `workflow/${name}`, { of: name });
    await eventually(`the execution ${name} to halt`, async () => {
      if (site.calls(name).length <= earlier.length) return false;
      return (await read(id)).tasks.some(
        ({ referenceTaskName, status }) =>
          /^(main|first|join)$/.test(referenceTaskName) && /SCHEDULED|IN_PROGRESS/.test(status),
      );
    });
    await one.halt?.(site);
    return read(id);
  });
  const get = (): Promise<Execution> => read(before.workflowId);
  return {
    name: `a Conductor execution halted in ${name}`,
    read: async () => [await get(), site.calls(name)],
    finish: async () => {
      const calls = ["before", ...earlier, ...later];
      await one.resume?.(site, before);
      await eventually(`the end of ${name}`, async () => (await get()).status !== "RUNNING");
      const { status, output } = await get();
      assert.deepEqual(
        { status, output },
        { status: "COMPLETED", output: { before: "before", value } },
      );
      await eventually(
        `workflows that ${name} starts`,
        () => site.calls(name).length >= calls.length,
      );
      assert.deepEqual(site.calls(name), calls);
    },
  };
}

function poll(site: Site, type: string): Promise<void> {
  return eventually(
    `a task ${type}`,
    async () => (await api(site, `tasks/poll/${type}?workerid=poller`)) !== "",
  );
}

/** By the task id that the release gave out. */
function complete(site: Site, { workflowId, tasks }: Execution): Promise<string> {
  return api(site, "tasks", {
    workflowInstanceId: workflowId,
    taskId: tasks.at(-1)?.taskId,
    status: "COMPLETED",
    outputData: { value: 1 },
  });
}
