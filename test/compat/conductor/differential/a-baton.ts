import { anEmbeddedServer } from "../../../server-process.ts";
import type { Stage } from "../../../stage.ts";
import { until } from "../../../until.ts";
import { textOf } from "./json.ts";
import { MOCK_ORIGIN } from "./scenario.ts";
import { Session } from "./session.ts";

/** A server of this working copy whose `HTTP` tasks may call the mock. @returns the URL of its Conductor API */
export async function aBaton(stage: Stage): Promise<string> {
  const server = await anEmbeddedServer(stage, {
    BATON_TASKS_ALLOWED_ADDRESSES: "127.0.0.1",
  });
  const url = `${server.origin}/api`;
  await runScript(new Session({ url, mockOrigin: MOCK_ORIGIN }));
  return url;
}

/** The first script starts a worker process. On a busy machine that takes longer than a replay waits. */
async function runScript(session: Session): Promise<void> {
  const inputParameters = { evaluatorType: "graaljs", expression: "1" };
  const tasks = [{ name: "script", taskReferenceName: "script", type: "INLINE", inputParameters }];
  const start = { name: "warm-up", input: {}, workflowDef: { name: "warm-up", tasks } };
  session.begin(textOf((await session.call("POST", "/workflow", start)).body));
  await until("the end of the first script", 60_000, async () => {
    const state = await session.read();
    return state["main"]?.["status"] === "COMPLETED" ? state : undefined;
  });
}
