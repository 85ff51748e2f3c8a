/** What an operator does with a run of the older form that `durable` cannot continue: only what the list of risks advises. */
import assert from "node:assert/strict";

import { until } from "../until.ts";
import { WAIT, WAIT_MS } from "./release.ts";
import type { Site } from "./upgrade.ts";

type Operator = Pick<Site, "client" | "baton">;

/** Waits until the run is listed as paused, cancels it, and dismisses its steps. @returns the names of those steps */
export async function endByHand(operator: Operator, id: string): Promise<readonly string[]> {
  const { client, baton } = operator;
  const [paused] = await until("the risk of the run", WAIT_MS, async () => {
    const subjects = await listed(operator, "runs_of_older_form", id);
    return subjects.length > 0 ? subjects : undefined;
  });
  assert.match((await client.runs.get(id)).pause?.reason ?? "", NOT_CONTINUED);
  const [cancel = assert.fail("no command is advised")] = paused?.repairs ?? [];

  await baton(...cancel.words);

  await client.runs.wait(id, WAIT);
  assert.deepEqual(await listed(operator, "runs_of_older_form", id), []);
  return dismissByHand(operator, id);
}

/** Dismisses the unresolved steps of a run, for which nothing else may be advised. @returns their names */
export async function dismissByHand(operator: Operator, id: string): Promise<readonly string[]> {
  const { client, baton } = operator;
  const { unresolved } = await client.runs.get(id);
  for (const { step } of unresolved)
    await assert.rejects(client.runs.undo(id, step), /older form .* Undo it by hand/);
  const repairs = (await listed(operator, "step_unresolved", id)).flatMap((one) => one.repairs);
  assert.deepEqual(
    repairs.map(({ words }) => words.slice(0, 2).join(" ")),
    unresolved.map(() => "runs dismiss"),
  );

  for (const { words } of repairs) await baton(...words, "--answer", "reversed");

  assert.deepEqual((await client.runs.wait(id, WAIT)).unresolved, []);
  return unresolved.map(({ step }) => step);
}

/** The reason of the pause, with advice that holds on today's server. */
export const NOT_CONTINUED = /durable cannot continue it\. See docs\/upgrading\.md/;

async function listed({ client }: Operator, kind: string, id: string) {
  return (await client.risks())
    .filter((risk) => risk.kind === kind)
    .flatMap(({ subjects }) => subjects.filter(({ runId }) => runId === id));
}
