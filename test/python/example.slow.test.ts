import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import path from "node:path";
import { it } from "node:test";

import { createWorker } from "@baton/sdk";

import { report } from "../../examples/python-task/report.ts";
import { aSite } from "../a-site.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { aStage } from "../stage.ts";
import { until, within } from "../until.ts";

it("runs the example in which TypeScript calls Python", { skip: lacksPython() }, async (t) => {
  const command = pythonEnvironment();
  const stage = aStage(t);
  const { address, client } = await aSite(stage);
  const python = spawn(
    command,
    ["-m", "batonq", "worker", "examples/python-task/analysis.py", "--address", address],
    {
      cwd: path.resolve(import.meta.dirname, "../.."),
      stdio: "inherit",
    },
  );
  const exited = once(python, "exit");
  stage.after(() => python.kill() && exited);
  const worker = createWorker({ address, workflows: [report] });
  stage.after(() => worker.stop());
  await worker.start();
  await until("the task", 60_000, () => client.tasks.get("summarize").catch(() => undefined));

  const run = await client.runs.start(report, { amounts: [10, 12, 11, 9, 10, 95] });

  assert.equal(await within(60_000, "the run", run.result()), "The median is 10.5. To review: 95.");
});
