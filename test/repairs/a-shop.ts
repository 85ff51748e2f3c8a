/** A task that records its effects by their idempotency keys, and a graph that charges, ships, and refunds if it cannot ship. */
import { once } from "node:events";
import type { TestContext } from "node:test";

import { createClient, Fatal, task, type RetryDecision } from "@baton/sdk";

import type { TestedBaton } from "../../packages/server/test/functions/a-baton.ts";
import { until } from "../../packages/server/test/until.ts";

type Runs = TestedBaton["client"]["runs"];

let count = 0;

/** Each input in `failing` fails once, each in `hanging` runs once until its cancel, and each in `gates` waits for its promise. */
export async function aShop(
  baton: TestedBaton,
  t: TestContext,
  failing: string[],
  hanging: string[] = [],
) {
  const name = `order-${(count += 1)}`;
  const [calls, effects, keys] = [new Array<string>(), new Array<string>(), new Set<unknown>()];
  const gates = new Map<string, Promise<unknown>>();
  const take = (list: string[], what: string) =>
    list.includes(what) && list.splice(list.indexOf(what), 1);
  const act = task({
    name: `act-${count}`,
    run: async (what: string, { idempotencyKey, signal }) => {
      calls.push(what);
      await gates.get(what);
      if (take(failing, what)) throw new Fatal("Down.");
      if (take(hanging, what)) throw (await once(signal, "abort"), signal.reason);
      if (!keys.has(idempotencyKey)) effects.push(what);
      keys.add(idempotencyKey);
      return calls.length;
    },
  });
  const client = createClient({ address: baton.server.address });
  t.after(() => client.close());
  const step = (input: string, more: object = {}) => ({ task: act.name, input, ...more });
  await baton.worker({ tasks: [act] });
  const steps = { charge: step("charge"), ship: step("ship", { needs: ["charge"] }) };
  const refund = step("refund", { needs: ["ship"], when: "failed" });
  await client.workflows.put({ name, steps: { ...steps, refund } });
  const start = async (graph: object) => {
    await client.workflows.put({ name: `${name}-parent`, steps: {}, ...graph });
    return (await client.runs.start(`${name}-parent`, null)).id;
  };
  const stateOf = async (id: string) => (await client.runs.wait(id)).state;
  const { runs } = client;
  /** Waits for the end of the `onFailure` workflow `NAME-refund`. A repair is refused until then. */
  const refundEnded = async () => {
    await until(() => effects.includes("refund"));
    for await (const { id } of runs.list({ workflow: `${name}-refund` })) await runs.wait(id);
  };
  return { name, act, step, start, stateOf, refundEnded, calls, effects, gates, runs };
}

/** Waits until a run, or a run below it, has paused at held steps. @returns their names */
export async function heldSteps(runs: Runs, id: string): Promise<string[]> {
  let held: string[] = [];
  await until(async () => {
    const { questions } = await runs.planRetry(id).catch(() => ({ questions: [] }));
    held = questions.flatMap(({ step, danger }) => (danger === "reused_result" ? step : []));
    return held.length > 0;
  });
  return held;
}

/** Answers `happened` for these steps at every pause of a run, until it has ended. */
export async function confirmAtPauses(runs: Runs, id: string, steps: string): Promise<void> {
  await until(async () => {
    const { state, pause } = await runs.get(id);
    if (pause !== undefined) await retryAnew(runs, id, { [steps]: "happened" });
    return state !== "running";
  });
}

/** Retries with the repair count of a new dry run, as answers that repeat those of the last repair must. */
export async function retryAnew(runs: Runs, id: string, answers: Parameters<typeof deciding>[0]) {
  const { repairCount } = await runs.planRetry(id);
  await runs.retry(id, { ...deciding(answers), repairCount });
}

/** Retries a run whose child runs then go on without answers, as after a repair without questions in schema 0199. */
export async function retryWithoutAnswers(
  baton: TestedBaton,
  id: string,
  answers: Parameters<typeof deciding>[0],
): Promise<void> {
  const { runs, holds } = baton.client;
  const { workflow } = await runs.get(id);
  await holds.pause("workflow", workflow);
  await runs.retry(id, deciding(answers));
  await baton.pool.query(`
    update baton.run_finished set state = (state::jsonb - 'answers' - 'plan')::json
     where state::text ~ '"(answers|plan)"'`);
  await holds.resume("workflow", workflow);
}

export const deciding = (answers: Record<string, RetryDecision["answer"]>) => ({
  decisions: Object.entries(answers).map(([step, answer]) => ({ step, answer })),
});
