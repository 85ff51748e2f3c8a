import { aNats } from "../../../../packages/server/test/compat/brokers.ts";
import { answer, api, define, execute, poll, statusAtEnd, typed, update } from "../conductor.ts";
import type { HarmlessPrograms } from "../program.ts";

export const CONDUCTOR: HarmlessPrograms = {
  "a task under a concurrentExecLimit of 1 returns after its callback, and then the next one runs":
    {
      rows: ["A Conductor task that waits"],
      isUnmixed: true,
      outcome: "COMPLETED",
      async run(site) {
        await api(site, "POST metadata/taskdefs", [{ name: "work", concurrentExecLimit: 1 }]);
        const id = await execute(site, [
          typed("SIMPLE", "work"),
          typed("SIMPLE", "next", {}, { name: "work" }),
        ]);
        await update(site, await poll(site, "work"), {
          status: "IN_PROGRESS",
          callbackAfterSeconds: 1,
        });
        await answer(site, "work");
        await answer(site, "work");
        return statusAtEnd(site, id);
      },
    },
  "the task behind a running loop is skipped": {
    rows: ["`skiptask` of a task in a loop"],
    isUnmixed: true,
    outcome: "COMPLETED",
    async run(site) {
      const loop = typed(
        "DO_WHILE",
        "loop",
        {},
        { loopCondition: "$.loop.iteration < 2", loopOver: [typed("SIMPLE", "work")] },
      );
      const id = await execute(site, [loop, typed("SIMPLE", "unwanted")]);
      await answer(site, "work");
      await api(site, `PUT workflow/${id}/skiptask/unwanted`, {});
      await answer(site, "work");
      return statusAtEnd(site, id);
    },
  },
  "a retried child fails again, and each failure starts the parent's failure workflow": {
    rows: ["Recovering a child"],
    isUnmixed: true,
    outcome: { alertCount: 2 },
    async run(site) {
      await define(site, "alert", [typed("SIMPLE", "page")]);
      await define(site, "child", [typed("SIMPLE", "work")]);
      const tasks = [typed("SUB_WORKFLOW", "sub", {}, { subWorkflowParam: { name: "child" } })];
      await define(site, "main", tasks, { failureWorkflow: "alert" });
      await api(site, "POST workflow", { name: "main" });
      const child = await answer(site, "work", "FAILED_WITH_TERMINAL_ERROR");
      const first = await answer(site, "page");
      await api(site, `POST workflow/${child.workflowInstanceId}/retry`);
      await answer(site, "work", "FAILED_WITH_TERMINAL_ERROR");
      const second = await answer(site, "page");
      return { alertCount: new Set([first.workflowInstanceId, second.workflowInstanceId]).size };
    },
  },
  "a restricted NATS user publishes to a permitted subject that has no subscriber": {
    rows: ["A publish that NATS"],
    needs: "NATS",
    isUnmixed: true,
    outcome: "COMPLETED",
    async run(shared) {
      const site = await shared.withOwnServer({ BATON_NATS_URL: (await aNats(shared.stage)).url });
      return statusAtEnd(
        site,
        await execute(site, [typed("EVENT", "tell", {}, { sink: "nats:orders.paid" })]),
      );
    },
  },
};
