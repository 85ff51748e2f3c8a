import { anEmbeddedServer } from "../../../server-process.ts";
import type { Stage } from "../../../stage.ts";

/** A server of this working copy whose `HTTP` tasks may call the mock. @returns the URL of its Conductor API */
export async function aBaton(stage: Stage): Promise<string> {
  const server = await anEmbeddedServer(stage, { BATON_TASKS_ALLOWED_ADDRESSES: "127.0.0.1" });
  return `${server.origin}/api`;
}
