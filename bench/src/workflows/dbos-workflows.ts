import { DBOS } from "@dbos-inc/dbos-sdk";

import {
  runShape,
  type Durable,
  type Mark,
  type ShapedRun,
  type WorkflowEngine,
} from "./workflow-engine.ts";

const DURABLE: Durable = {
  step: (name, work) => DBOS.runStep(work, { name }),
  all: (steps) => Promise.all(steps),
  sleep: (durationMs) => DBOS.sleepms(durationMs),
};

/** DBOS, a library: workflows and their steps run in this process, which writes to PostgreSQL after each of them. */
export async function openDbos(systemDatabaseUrl: string, mark: Mark): Promise<WorkflowEngine> {
  const running = new Set<Promise<unknown>>();
  const workflow = DBOS.registerWorkflow((input: ShapedRun) => runShape(input, DURABLE, mark), {
    name: "workflow",
  });
  DBOS.setConfig({ name: "bench", systemDatabaseUrl, logLevel: "error" });
  await DBOS.launch();
  return {
    start: async (shape, run, workflowID) => {
      const options = workflowID === undefined ? {} : { workflowID };
      const handle = await DBOS.startWorkflow(workflow, options)({ shape, run });
      const result = handle.getResult().finally(() => running.delete(result));
      running.add(result);
    },
    isIdle: async () => (await Promise.all(running)).length === 0,
    close: () => DBOS.shutdown(),
  };
}
