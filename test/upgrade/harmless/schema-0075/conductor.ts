/** The release differed from Conductor in these features. Each program uses its feature where the two agreed. */
import { aReceiver } from "../../../../packages/server/test/notifications/a-receiver.ts";
import { answer, api, define, execute, poll, statusAtEnd, typed } from "../conductor.ts";
import type { HarmlessPrograms } from "../program.ts";

const CHILD = { subWorkflowParam: { name: "child" } };

export const CONDUCTOR: HarmlessPrograms = {
  "paths count a list, and filter its items by a member and by a number": {
    rows: ["`.length()` after", "A filter on an object", "In a filter, `@.a`"],
    isUnmixed: true,
    outcome: { count: 2, gifts: ["tea"], fives: ["cup"] },
    async run(site) {
      const paths = {
        count: "${workflow.input.items.length()}",
        gifts: "${workflow.input.items[?(@.gift)].name}",
        fives: "${workflow.input.items[?(@.price == 5)].name}",
      };
      const items = [
        { name: "tea", price: 3, gift: true },
        { name: "cup", price: 5 },
      ];
      await execute(site, [typed("SIMPLE", "work", paths)], { items });
      return (await poll(site, "work")).inputData;
    },
  },
  "an HTTP task posts text with its content type, and a script returns null and leaves out a member":
    {
      rows: ["An `HTTP` task sends", "A script's result"],
      isUnmixed: true,
      outcome: {
        sent: ["hello", "text/plain", "a, b"],
        read: { none: null, absent: null, half: 0.5 },
      },
      async run(site) {
        const receiver = await aReceiver(site.stage);
        const request = {
          uri: receiver.url,
          method: "POST",
          body: "hello",
          contentType: "text/plain",
          readTimeOut: 60_000,
          headers: { list: "a, b" },
        };
        const expression = "({ none: null, absent: undefined, half: 1 / 2 })";
        const members = ["none", "absent", "half"].map((name) => [
          name,
          `\${script.output.result.${name}}`,
        ]);
        await execute(site, [
          typed("HTTP", "post", { http_request: request }),
          typed("INLINE", "script", { evaluatorType: "javascript", expression }),
          typed("SIMPLE", "work", Object.fromEntries(members)),
        ]);
        const { inputData } = await poll(site, "work");
        const { body, headers } = await receiver.next();
        return { sent: [body, headers["content-type"], headers["list"]], read: inputData };
      },
    },
  "a sub-workflow gets its parameters, and is rerun after it has failed": {
    rows: ["A sub-workflow has", "A rerun from a `SUB_WORKFLOW`"],
    isUnmixed: true,
    outcome: { inputData: { order: 7 }, status: "COMPLETED" },
    async run(site) {
      await define(site, "child", [typed("SIMPLE", "work", { order: "${workflow.input.order}" })]);
      const id = await execute(site, [
        typed("SUB_WORKFLOW", "sub", { order: 7 }, CHILD),
        typed("SIMPLE", "last"),
      ]);
      await answer(site, "work", "FAILED_WITH_TERMINAL_ERROR");
      await statusAtEnd(site, id);
      const { tasks } = await api(site, `GET workflow/${id}`);
      await api(site, `POST workflow/${id}/rerun`, { reRunFromTaskId: tasks[0].taskId });
      const { inputData } = await answer(site, "work");
      await answer(site, "last");
      return { inputData, status: await statusAtEnd(site, id) };
    },
  },
  "a DYNAMIC task is retried by a definition that both of its names have": {
    rows: ["A `DYNAMIC` task", "The attempts of a task"],
    isUnmixed: true,
    outcome: "COMPLETED",
    async run(site) {
      await api(
        site,
        "POST metadata/taskdefs",
        ["ship", "by-air"].map((name) => ({ name, retryCount: 1, retryDelaySeconds: 0 })),
      );
      const id = await execute(site, [
        typed("DYNAMIC", "ship", { way: "by-air" }, { dynamicTaskNameParam: "way" }),
      ]);
      await answer(site, "by-air", "FAILED");
      await answer(site, "by-air");
      return statusAtEnd(site, id);
    },
  },
  "a task reads a branch of the first dynamic fork by its name": {
    rows: ["Branches from `forkTaskInputs`"],
    isUnmixed: true,
    outcome: { page: 1 },
    async run(site) {
      await execute(site, [
        typed("FORK_JOIN_DYNAMIC", "fork", { forkTaskName: "work", forkTaskInputs: [{ page: 1 }] }),
        typed("JOIN", "join"),
        typed("SIMPLE", "last", { page: "${join.output._work_0.page}" }),
      ]);
      await answer(site, "work");
      return (await poll(site, "last")).inputData;
    },
  },
  "a handler ends a wait with a text that looks like JSON": {
    rows: ["Handlers ignore `taskToDomain`"],
    isUnmixed: true,
    outcome: { note: '{"a":1}' },
    async run(site) {
      const workflowId = await execute(site, [
        typed("WAIT", "paid"),
        typed("SIMPLE", "work", { note: "${paid.output.note}" }),
      ]);
      const actions = [
        {
          action: "complete_task",
          complete_task: { workflowId, taskRefName: "paid", output: { note: "${note}" } },
        },
      ];
      await api(site, "POST event", {
        name: "paid",
        event: "conductor:bank:tell",
        active: true,
        actions,
      });
      await define(site, "bank", [
        typed("EVENT", "tell", { note: '{"a":1}' }, { sink: "conductor" }),
      ]);
      await api(site, "POST workflow", { name: "bank" });
      return (await poll(site, "work")).inputData;
    },
  },
  "FAIL_ON_RUNNING refuses a second start while the first execution runs": {
    rows: ["A start with `FAIL_ON_RUNNING`"],
    isUnmixed: true,
    outcome: [200, 409],
    async run(site) {
      await define(site, "main", [typed("SIMPLE", "work")]);
      const start = () =>
        site.http("POST /api/workflow", {
          name: "main",
          idempotencyKey: "7",
          idempotencyStrategy: "FAIL_ON_RUNNING",
        });
      return [(await start()).status, (await start()).status];
    },
  },
  "a test of a workflow has one mock for each task of a worker": {
    rows: ["`/workflow/test`"],
    isUnmixed: true,
    outcome: { status: "COMPLETED", output: { total: 4 } },
    async run(site) {
      const tasks = [typed("SET_VARIABLE", "note", { seen: true }), typed("SIMPLE", "sum")];
      const { status, output } = await api(site, "POST workflow/test", {
        name: "main",
        workflowDef: { name: "main", tasks, outputParameters: { total: "${sum.output.total}" } },
        taskRefToMockOutput: { sum: [{ status: "COMPLETED", output: { total: 4 } }] },
      });
      return { status, output };
    },
  },
  "a variable of the environment is read back": {
    rows: ["`GET /api/environment/{name}`"],
    isUnmixed: true,
    outcome: "42",
    async run(site) {
      await site.http("PUT /api/environment/shards", 42, { "content-type": "text/plain" });
      return api(site, "GET environment/shards");
    },
  },
  "a batch with one valid definition is stored, its HUMAN task is updated, and a later task is skipped":
    {
      rows: ["An update of an approval step"],
      isUnmixed: true,
      outcome: "COMPLETED",
      async run(site) {
        const tasks = [typed("HUMAN", "approve"), typed("SIMPLE", "unwanted")];
        await api(site, "PUT metadata/workflow", [
          { name: "main", tasks },
          { name: "empty", tasks: [] },
        ]);
        const id = await api(site, "POST workflow", { name: "main" });
        await api(site, `PUT workflow/${id}/skiptask/unwanted`, {});
        await api(site, `POST tasks/${id}/approve/COMPLETED`, {});
        return statusAtEnd(site, id);
      },
    },
  "an application has a task of its own that is named conductor-status": {
    rows: ["The task `conductor-status`"],
    outcome: "up",
    async run(site) {
      await site.work({ tasks: [site.sdk.task({ name: "conductor-status", run: () => "up" })] });
      return site.endOfJob(site.client.enqueue("conductor-status"));
    },
  },
};
