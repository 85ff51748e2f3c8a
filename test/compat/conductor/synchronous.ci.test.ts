/** Answers that show an execution after its decision, although scripts are jobs. */
import assert from "node:assert/strict";
import { it } from "node:test";

import { aStage } from "../../stage.ts";
import { aBaton } from "./differential/a-baton.ts";

const task = (name: string, more: object = {}) => ({ name, taskReferenceName: name, ...more });
const script = { evaluatorType: "graaljs", expression: "(function () { return 'x'; })()" };
const inline = task("inline", { type: "INLINE", inputParameters: script });
const loopCondition = "var n = $.loop.iteration; n < 1";

const CASES = {
  loop: [
    [task("loop", { type: "DO_WHILE", loopCondition, loopOver: [task("a")] }), task("b")],
    "RUNNING b SCHEDULED",
  ],
  switch: [
    [
      task("a"),
      task("choice", { type: "SWITCH", ...script, decisionCases: { x: [inline, task("b")] } }),
    ],
    "RUNNING b SCHEDULED",
  ],
  end: [[task("a"), inline], "COMPLETED inline COMPLETED"],
} as const;

it("a synchronous request waits for the scripts that follow", async (t) => {
  const url = await aBaton(aStage(t));
  const post = async (path: string, body: object): Promise<string> => {
    const headers = { "content-type": "application/json" };
    return (
      await fetch(url + path, { method: "POST", headers, body: JSON.stringify(body) })
    ).text();
  };
  const lastOf = (text: string): string => {
    const { status, tasks }: { status: string; tasks: Record<string, string>[] } = JSON.parse(text);
    return `${status} ${tasks.at(-1)?.["referenceTaskName"]} ${tasks.at(-1)?.["status"]}`;
  };

  for (const [name, [tasks, expected]] of Object.entries(CASES)) {
    const id = await post("/workflow", { workflowDef: { name, tasks } });
    const reference = name === "loop" ? "a__1" : "a";
    assert.equal(
      lastOf(await post(`/tasks/${id}/${reference}/COMPLETED/sync`, {})),
      expected,
      name,
    );
  }
  const workflowDef = { name: "execute", tasks: [task("a", { type: "NOOP" }), inline, task("b")] };
  const answer = await post("/workflow/execute/execute?waitUntilTaskRef=a", { workflowDef });
  assert.equal(lastOf(answer), "RUNNING b SCHEDULED");
});
