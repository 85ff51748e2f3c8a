/** Finds the approval that `baton runs approve` means. Those inside an `each` with steps wait in the child runs of its items. */
import type { Client } from "@baton/sdk";

import { CliError } from "./failure.ts";

/** The search ends when it has found so many. */
const FOUND_MAX = 20;

interface Approval {
  readonly runId: string;
  readonly name: string;
  readonly sinceMs: number;
}

/**
 * The approval step with this name that has waited longest, or without a name the only one that waits.
 *
 * @throws CliError invalid_argument: no name was given, and none or several wait
 */
export async function findApproval(
  client: Client,
  runId: string,
  name: string | undefined,
): Promise<Pick<Approval, "runId" | "name">> {
  const found: Approval[] = [];
  for await (const approval of waitingApprovals(client, runId)) {
    if (name !== undefined && approval.name !== name) continue;
    found.push(approval);
    // Names are unique in a run.
    if (found.length === FOUND_MAX || (name !== undefined && approval.runId === runId)) break;
  }
  const [first] = found.toSorted((one, other) => one.sinceMs - other.sinceMs);
  // When none waits, the server says why.
  if (name !== undefined) return first ?? { runId, name };
  if (first !== undefined && found.length === 1) return first;
  const names = [...new Set(found.map((approval) => approval.name))].join(", ");
  const message =
    first === undefined
      ? `No step of run ${runId} is awaiting approval.`
      : `Several steps are awaiting approval; name one of them: ${names}.`;
  throw new CliError("invalid_argument", message);
}

/** Those of a run, then those of its items, oldest item first. */
async function* waitingApprovals(client: Client, runId: string): AsyncGenerator<Approval> {
  const running = (await client.runs.get(runId)).steps.filter(({ state }) => state === "running");
  for (const { kind, name, startedAt } of running) {
    if (kind === "approval") yield { runId, name, sinceMs: startedAt?.getTime() ?? 0 };
  }
  if (!running.some(({ kind, task }) => kind === "each" && task === undefined)) return;
  const children = client.runs.list({ parentId: runId, states: ["running"] });
  for (const { id } of (await Array.fromAsync(children)).toReversed()) {
    yield* waitingApprovals(client, id);
  }
}
