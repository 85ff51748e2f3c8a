/** Every field of Conductor's definitions has an effect, or is refused by name, or is kept and returned. */
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { before, describe, it } from "node:test";

import {
  aConductorDoor,
  aDynamicFork,
  aTask,
  type ConductorDoor,
} from "../../../../test/compat/a-conductor-door.ts";
import { suiteCleanup } from "../../../../test/suite.ts";
import { memberOf } from "../domain/references.ts";

type Fields = Readonly<Record<string, unknown>>;

interface Kind {
  /** The fields of Conductor 3.33's Java class that the client's type lacks. */
  readonly ofServer?: string;
  /** Baton acts on these. Their effects have tests of their own. */
  readonly effective: string;
  /** Descriptions, and what Conductor itself only stores, each with a sample. */
  readonly kept: Fields;
  /** Each with a sample, and the default that clients send. */
  readonly refused?: Readonly<Record<string, readonly [sample: unknown, usual: unknown]>>;
  /** The server sets these. */
  readonly audit?: string;
  readonly save: (name: string, fields: Fields) => readonly [path: string, body: object];
  readonly read: (name: string) => readonly [path: string, ...members: readonly string[]];
}

const TAGS = [{ key: "team", value: "billing" }];
const CACHE = { key: "${id}", ttlInSecond: 60 };
const OWNED = { description: "text", ownerApp: "shop", ownerEmail: "owner@example.com" };
const ORKES = { tags: TAGS, overwriteTags: true };
const aWorkflow = (
  name: string,
  task: object = {},
  fields: Fields = {},
): readonly [string, object] => [
  "/metadata/workflow",
  { name, tasks: [aTask("a", task)], ...fields },
];
const aSchedule = (name: string, fields: Fields): readonly [string, object] => [
  "/scheduler/schedules",
  { name, cronExpression: "0 0 9 1 1 ?", startWorkflowRequest: { name }, ...fields },
];

/** By the names of the types in Conductor's JavaScript client. */
const KINDS: Readonly<Record<string, Kind>> = {
  ExtendedWorkflowDef: {
    ofServer: "failureWorkflowVersion",
    effective: `name version schemaVersion tasks outputParameters inputTemplate variables restartable failureWorkflow
      failureWorkflowVersion timeoutPolicy timeoutSeconds inputSchema outputSchema enforceSchema workflowStatusListenerEnabled`,
    kept: {
      ...{
        ...OWNED,
        ...ORKES,
        createdBy: "me",
        updatedBy: "you",
        inputParameters: ["id"],
        metadata: { a: 1 },
      },
      ...{ cacheConfig: CACHE, maskedFields: ["pin"], workflowStatusListenerSink: "kafka:a" },
      rateLimitConfig: { rateLimitKey: "a", concurrentExecLimit: 1 },
    },
    audit: "createTime updateTime",
    save: (name, fields) => aWorkflow(name, {}, fields),
    read: (name) => [`/metadata/workflow/${name}`],
  },
  ExtendedTaskDef: {
    ofServer: "backoffJitterMs maxRetryDelaySeconds runtimeMetadata taskStatusListenerEnabled",
    effective: `name retryCount retryLogic retryDelaySeconds maxRetryDelaySeconds backoffScaleFactor backoffJitterMs inputTemplate
      timeoutPolicy timeoutSeconds responseTimeoutSeconds pollTimeoutSeconds totalTimeoutSeconds concurrentExecLimit
      rateLimitPerFrequency rateLimitFrequencyInSeconds taskStatusListenerEnabled inputSchema outputSchema enforceSchema`,
    kept: { ...OWNED, ...ORKES, inputKeys: ["a"], outputKeys: ["b"], baseType: "HTTP" },
    refused: {
      runtimeMetadata: [["TOKEN"], []],
      isolationGroupId: ["slow", ""],
      executionNameSpace: ["eu", null],
    },
    audit: "createTime updateTime createdBy updatedBy",
    save: (name, fields) => ["/metadata/taskdefs", [{ name, ...fields }]],
    read: (name) => [`/metadata/taskdefs/${name}`],
  },
  WorkflowTask: {
    ofServer: "items joinMode metadata",
    effective: `name taskReferenceName type inputParameters optional permissive asyncComplete startDelay retryCount taskDefinition
      dynamicTaskNameParam caseValueParam caseExpression evaluatorType expression scriptExpression decisionCases defaultCase forkTasks
      joinOn defaultExclusiveJoinTask sink dynamicForkTasksParam dynamicForkTasksInputParamName dynamicForkJoinTasksParam loopCondition
      loopOver items subWorkflowParam`,
    kept: {
      ...{ description: "text", metadata: { a: 1 }, cacheConfig: CACHE, rateLimited: true },
      ...{
        joinStatus: "COMPLETED",
        joinMode: "SYNC",
        onStateChange: { onFailed: [{ type: "kafka" }] },
      },
    },
    save: (name, fields) => aWorkflow(name, fields),
    read: (name) => [`/metadata/workflow/${name}`, "tasks", "0"],
  },
  SubWorkflowParams: {
    effective: "name version taskToDomain workflowDefinition priority",
    kept: { idempotencyKey: "once", idempotencyStrategy: "FAIL" },
    save: (name, fields) =>
      aWorkflow(name, { type: "SUB_WORKFLOW", subWorkflowParam: { name, ...fields } }),
    read: (name) => [`/metadata/workflow/${name}`, "tasks", "0", "subWorkflowParam"],
  },
  WorkflowSchedule: {
    ofServer: "cronSchedules",
    effective: `name cronExpression cronSchedules zoneId paused pausedReason runCatchupScheduleInstances scheduleStartTime
      scheduleEndTime startWorkflowRequest`,
    kept: { description: "text", tags: TAGS, createdBy: "me", updatedBy: "you" },
    audit: "createTime updatedTime",
    save: aSchedule,
    read: (name) => [`/scheduler/schedules/${name}`],
  },
  StartWorkflowRequest: {
    effective:
      "name version correlationId input taskToDomain priority workflowDef idempotencyKey idempotencyStrategy",
    kept: { createdBy: "me" },
    refused: { externalInputPayloadStoragePath: ["a.json", null] },
    save: (name, fields) => aSchedule(name, { startWorkflowRequest: { name, ...fields } }),
    read: (name) => [`/scheduler/schedules/${name}`, "startWorkflowRequest"],
  },
  EventHandler: {
    effective: "name event condition evaluatorType actions active",
    kept: { description: "text", tags: TAGS, createdBy: "me", orgId: "0000" },
    save: (name, fields) => [
      "/event",
      { name, event: name, actions: [{ action: "complete_task", complete_task: {} }], ...fields },
    ],
    read: (name) => [`/event/${name}?activeOnly=false`, "0"],
  },
};

const words = (text = ""): readonly string[] => text.match(/\w+/g) ?? [];
const textOf = (files: readonly string[]): string =>
  files.map((file) => readFileSync(file, "utf8")).join("\n");

const CLIENT = path.dirname(fileURLToPath(import.meta.resolve("@io-orkes/conductor-javascript")));
const DECLARATIONS = textOf(globSync(`${CLIENT}/*.d.ts`));
/** Without the files that only read and show definitions. */
const SOURCE = textOf(
  globSync(`${import.meta.dirname}/../{domain,interpreter,events,routes}/*.ts`).filter(
    (file) => !/(\.test|[/\\](shown-)?definition)\.ts$/.test(file),
  ),
);

function fieldsOfClient(type: string): readonly string[] {
  const body = new RegExp(String.raw`^type ${type}(?:\$\d)? = \{$(.*?)^\};`, "ms").exec(
    DECLARATIONS,
  );
  return body?.[1]?.match(/(?<=^ {4})\w+(?=\??:)/gm) ?? [];
}

describe("the fields of Conductor's definitions", () => {
  const cleanup = suiteCleanup();
  let door: ConductorDoor;
  before(async () => {
    door = await aConductorDoor(cleanup);
  });

  const assertRefused = async (
    field: string,
    ...sent: readonly [string, object]
  ): Promise<void> => {
    const { status, text } = await door.call("POST", ...sent);
    assert.equal(status, 400, `${field}: ${text}`);
    assert.match(JSON.parse(text).validationErrors[0].path, new RegExp(`${field}$`));
  };

  for (const [
    type,
    { ofServer, effective, kept, refused = {}, audit, save, read },
  ] of Object.entries(KINDS)) {
    it(`are all accounted for in ${type}`, () => {
      const known = [...words(effective), ...Object.keys({ ...kept, ...refused }), ...words(audit)];

      assert.deepEqual(known.toSorted(), [...fieldsOfClient(type), ...words(ofServer)].toSorted());
      const unused = words(effective).filter((field) => !new RegExp(`\\b${field}\\b`).test(SOURCE));
      assert.deepEqual(unused, []);
    });

    it(`are returned if ${type} only keeps them, beside the defaults of clients`, async () => {
      const usual = Object.entries(refused).map(([field, [, value]]) => [field, value]);
      await door.json("POST", ...save(type, { ...kept, ...Object.fromEntries(usual) }));

      const [url, ...members] = read(type);

      assert.partialDeepStrictEqual(memberOf(await door.json("GET", url), members), kept);
    });

    for (const [field, [sample]] of Object.entries(refused)) {
      it(`are refused by name: ${field}`, () =>
        assertRefused(field, ...save(field, { [field]: sample })));
    }
  }

  const choice = { type: "SWITCH", expression: "1", decisionCases: { 1: [] } };
  const limited = { taskDefinition: { concurrentExecLimit: 2 } };

  it("are refused in the definition that a task brings along, also in an inline sub-workflow", async () => {
    const [, workflowDefinition] = aWorkflow("inner", {
      taskDefinition: { runtimeMetadata: ["A"] },
    });
    const child = { type: "SUB_WORKFLOW", subWorkflowParam: { workflowDefinition } };

    await assertRefused("runtimeMetadata", ...aWorkflow("outer", child));
    await assertRefused("runtimeMetadata", "/workflow", { workflowDef: workflowDefinition });
  });

  it("are refused for a limit that only the task's own definition has", async () => {
    await assertRefused(
      "concurrentExecLimit",
      ...aWorkflow("limited", { name: "slow", ...limited }),
    );

    await door.json("POST", "/metadata/taskdefs", [{ name: "slow", ...limited.taskDefinition }]);

    await door.json("POST", ...aWorkflow("limited", { name: "slow", ...limited }));
  });

  it("fail an execution whose data bring them along, unless the registered task has the limit", async () => {
    const work = (name: string) => aTask(name, { type: "NOOP", ...limited });
    const ways = (name: string): readonly (readonly object[])[] => {
      const definition = { name: "inner", tasks: [work(name)] };
      const variable = aTask("set", { type: "SET_VARIABLE", inputParameters: { definition } });
      const subWorkflowParam = {
        name: "inner",
        workflowDefinition: "${workflow.variables.definition}",
      };
      const inputParameters = { startWorkflow: { name: "inner", workflowDef: definition } };
      return [
        aDynamicFork([work(name)]),
        [variable, aTask("sub", { type: "SUB_WORKFLOW", subWorkflowParam })],
        [aTask("start", { type: "START_WORKFLOW", inputParameters })],
      ];
    };
    await door.json("POST", "/metadata/taskdefs", [{ name: "known", ...limited.taskDefinition }]);

    for (const tasks of ways("unknown")) {
      const { status, reasonForIncompletion } = await door.ended(await door.start(tasks));
      assert.equal(status, "FAILED");
      assert.match(reasonForIncompletion ?? "", /concurrentExecLimit is not supported/);
    }
    for (const tasks of ways("known"))
      assert.equal((await door.ended(await door.start(tasks))).status, "COMPLETED");
  });

  it("are refused for an evaluator or an action that Baton lacks", async () => {
    const handler = { name: "h", event: "e", actions: [{ action: "fail_task", fail_task: {} }] };
    const actions = [{ action: "start_agent", start_agent: { name: "a" } }];

    await assertRefused("evaluatorType", ...aWorkflow("w", { ...choice, evaluatorType: "python" }));
    await assertRefused("evaluatorType", "/event", {
      ...handler,
      condition: "1",
      evaluatorType: "python",
    });
    await assertRefused("action", "/event", { ...handler, actions });
  });
});
