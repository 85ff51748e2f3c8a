import { promisify } from "node:util";

import { credentials, Metadata } from "@grpc/grpc-js";

import {
  OrchestratorClient,
  type PullJobResponse,
} from "../../../../packages/server/src/compat/gen/orchestrator/orchestrator.ts";
import { api, define, execute, poll, typed } from "../conductor.ts";
import { endsOfTask, same } from "../jobs.ts";
import { aBroker } from "../kafka.ts";
import type { HarmlessPrograms } from "../program.ts";

export const COMPATIBILITY: HarmlessPrograms = {
  "Kafka jobs with any valid text wait at a limit, and an EVENT task reaches a workflow that names a secret":
    {
      rows: [
        "A Kafka job that a limit",
        "A Kafka message need not",
        "An `EVENT` task",
        "`${secret.name}` in a Kafka message",
      ],
      needs: "Kafka",
      isUnmixed: true,
      outcome: {
        jobs: new Set(["Grüße 🎉", "caf\uFFFD"]),
        handled: { order: 7, password: "open sesame" },
      },
      async run(shared) {
        const { settings, produce } = await aBroker(shared);
        const site = await shared.withOwnServer(settings);
        await site.work({ tasks: [same(site, { limits: [{ count: 1 }] })] });
        await produce(
          site,
          ["Grüße 🎉", "caf\uFFFD"].map((input) => ({ task: "same", input })),
        );
        await site.client.secrets.set("bank", "open sesame");
        await define(site, "ship", [
          typed("SIMPLE", "work", {
            order: "${workflow.input.order}",
            password: "${workflow.secrets.bank}",
          }),
        ]);
        const actions = [
          {
            action: "start_workflow",
            start_workflow: { name: "ship", input: { order: "${order}" } },
          },
        ];
        await api(site, "POST event", {
          name: "ship",
          event: "kafka:payments",
          active: true,
          actions,
        });
        await execute(site, [typed("EVENT", "tell", { order: 7 }, { sink: "kafka:payments" })]);
        return {
          jobs: new Set(await endsOfTask(site, "same", 2)),
          handled: (await poll(site, "work")).inputData,
        };
      },
    },
  "a client of Conductor points its own schedule at another workflow": {
    rows: ["The schedule APIs"],
    isUnmixed: true,
    outcome: "close-v2",
    async run(site) {
      for (const name of ["close", "close-v2"]) {
        await define(site, name, [typed("SIMPLE", "work")]);
        await site.http("POST /api/scheduler/schedules", {
          name: "nightly",
          cronExpression: "0 0 0 1 1 ?",
          startWorkflowRequest: { name },
        });
      }
      return (await api(site, "GET scheduler/schedules/nightly")).startWorkflowRequest.name;
    },
  },
  "scheduledwf finds its executions by the name of the only server": {
    rows: ["scheduledwf's executions"],
    isUnmixed: true,
    outcome: true,
    async run(site) {
      await define(site, "close", [typed("SIMPLE", "work")]);
      await api(site, "POST scheduling/metadata/scheduleWf", {
        wfName: "close",
        wfVersion: 1,
        status: "RUN",
        cronExpression: "* * * * * ?",
      });
      await poll(site, "work");
      await api(site, "PUT scheduling/metadata/scheduleWf/close?status=SHUTDOWN");
      const [{ nodeAddress }] = await api(site, "GET scheduler/managers");
      const { results } = await api(
        site,
        `GET scheduler/scheduled/workflows/executions?nodeAddress=${encodeURIComponent(nodeAddress)}`,
      );
      return results[0]?.nodeAddress === nodeAddress;
    },
  },
  "/api/jobs runs a payload that fits its task, and refuses a job without a name": {
    rows: ["`/api/jobs` and `SubmitJob`"],
    isUnmixed: true,
    outcome: { result: { to: "ada" }, withoutName: 400 },
    async run(site) {
      await site.work({
        tasks: [same(site, { inputSchema: { type: "object", required: ["to"] } })],
      });
      const { job_id: id } = await api(site, "POST jobs", {
        name: "same",
        type: "one-time",
        payload: { to: "ada" },
      });
      return {
        result: await site.endOfJob({ id }),
        withoutName: (await site.http("POST /api/jobs", { name: "", type: "one-time" })).status,
      };
    },
  },
  "a pull worker leaves the job of a task whose own worker is restarting": {
    rows: ["Jobs of the orchestrator's API"],
    isUnmixed: true,
    outcome: { found: false, result: ["a"] },
    async run(site) {
      const { address, apiKey, namespace } = site.connection;
      const puller = new OrchestratorClient(address, credentials.createInsecure());
      site.stage.after(() => puller.close());
      const metadata = Metadata.fromHttp2Headers({
        authorization: `Bearer ${apiKey}`,
        "baton-namespace": namespace,
      });
      await (await site.work({ tasks: [same(site)] })).drain();
      const { body } = await site.http("POST /job", { task: "same", args: ["a"] });
      const { found } = await promisify<PullJobResponse>(
        (done) => void puller.pullJob({ workerId: "puller" }, metadata, done),
      )();
      await site.work({ tasks: [same(site)] });
      return { found, result: await site.endOfJob({ id: body.job_id }) };
    },
  },
};
