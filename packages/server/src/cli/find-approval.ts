/** Finds the approval that `baton runs approve` means when it names no step. */
import type { Client } from "@baton/sdk";
import { CliError } from "../base/shell/cli-error.ts";

/** Approvals that the error names; the search ends there. */
const FOUND_MAX = 20;

/** The name of the only approval that waits. @throws CliError invalid_argument: none or several wait */
export async function onlyApproval(client: Client, runId: string): Promise<string> {
  const names: string[] = [];
  for await (const name of waitingApprovals(client, runId)) {
    if (names.push(name) === FOUND_MAX) break;
  }
  const [only] = names;
  if (only !== undefined && names.length === 1) return only;
  const message =
    only === undefined
      ? `No step of run ${runId} is awaiting approval.`
      : `Several steps are awaiting approval; name one of them: ${[...new Set(names)].join(", ")}.`;
  throw new CliError("invalid_argument", message);
}

/** Those of a run, then those in the items of its `each` steps: child runs without a workflow name. */
async function* waitingApprovals(client: Client, runId: string): AsyncGenerator<string> {
  const running = (await client.runs.get(runId)).steps.filter(({ state }) => state === "running");
  yield* running.filter(({ kind }) => kind === "approval").map(({ name }) => name);
  if (!running.some(({ kind, task }) => kind === "each" && task === undefined)) return;
  for await (const { id, workflow } of client.runs.list({ parentId: runId, states: ["running"] })) {
    if (workflow === "") yield* waitingApprovals(client, id);
  }
}
