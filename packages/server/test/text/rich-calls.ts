/** Calls with every text field that no schema lists: definitions of workflows and channels, and Conductor's bodies. */
import { rest, type Call } from "../access/calls/call.ts";
import { CONDUCTOR_CHANGES } from "../access/calls/conductor.ts";
import { present } from "../engine/a-job.ts";

const STEPS = {
  work: {
    task: "t",
    queue: "q",
    input: { a: "${input.a}" },
    tags: ["tag", "${input.tag}"],
  },
  choose: { switch: "${input.a}", cases: { a: { note: { set: { name: "value" } } } } },
  each: { each: ["item"], task: "t", input: "${item}" },
  listen: { wait: { signal: "go", forMs: 1 } },
  approve: { approval: {} },
  stop: { needs: ["listen"], end: { state: "failed", reason: "${input.reason}" } },
};
const DEFINITION = {
  name: "rich",
  description: "d",
  limit: { count: 1_000, key: "${input.key}" },
  output: { a: "b" },
  steps: STEPS,
};
const INPUT = { a: "a", tag: "t", key: "k", reason: "r" };
const FAILING = { name: "failing", steps: { stop: { end: { state: "failed", reason: "r" } } } };

const TASK_DEFINITION = {
  name: "rich",
  description: "d",
  ownerEmail: "a@example.com",
  inputKeys: ["a"],
  inputTemplate: { a: "b" },
};
const EXECUTION = {
  name: "rich",
  correlationId: "c",
  createdBy: "c",
  taskToDomain: { polled: "d" },
  input: { text: "a", reason: "r" },
  workflowDef: {
    name: "rich",
    description: "d",
    variables: { a: "b" },
    outputParameters: { a: "b" },
    tasks: [
      {
        name: "keep",
        taskReferenceName: "keep",
        type: "SET_VARIABLE",
        description: "d",
        inputParameters: { text: "${workflow.input.text}" },
      },
      { name: "shared", taskReferenceName: "shared", type: "SIMPLE", inputParameters: { a: "b" } },
    ],
  },
};
const TERMINATING = {
  name: "ends",
  taskReferenceName: "ends",
  type: "TERMINATE",
  inputParameters: {
    terminationStatus: "FAILED",
    terminationReason: "r",
    workflowOutput: { a: "b" },
  },
};
const renewTask = present(
  present(CONDUCTOR_CHANGES.find(({ through }) => through === "POST /api/tasks")).renew,
);

export const RICH_CALLS: readonly Call[] = [
  rest("POST /api/v1/runs", { body: { definition: DEFINITION, input: INPUT } }),
  rest("POST /api/v1/runs", { body: { definition: FAILING } }),
  rest("PUT /api/v1/workflows/{name}", { param: () => "rich", body: DEFINITION }),
  rest("PUT /api/v1/channels", {
    body: {
      channels: [
        { name: "chat", kind: "slack", url: "http://127.0.0.1:1/a" },
        {
          name: "sms",
          kind: "sms",
          url: "http://127.0.0.1:1/a",
          fields: { To: "${to}", Body: "${text}" },
          to: ["+15550100"],
        },
      ],
      rules: [
        {
          name: "rule",
          events: ["job_dead"],
          tasks: ["none"],
          queues: ["none"],
          channels: ["chat"],
          title: "t",
          text: "t",
        },
      ],
    },
  }),
  rest("POST /api/metadata/taskdefs", { body: [TASK_DEFINITION] }),
  rest("POST /api/workflow", { body: EXECUTION }),
  rest("POST /api/workflow", {
    body: { name: "ends", workflowDef: { name: "ends", tasks: [TERMINATING] } },
  }),
  ...["FAILED", "FAILED_WITH_TERMINAL_ERROR", "IN_PROGRESS"].map((status) => ({
    ...rest("POST /api/tasks", {
      bodyOf: ({ ids }) => ({
        ...{ taskId: ids.task, status, reasonForIncompletion: "r", workerId: "w" },
        ...{ outputData: { a: "b" }, logs: [{ log: "l" }] },
      }),
    }),
    renew: renewTask,
  })),
];
