/** Counts the statements and commits of each common kind of job, so that a lost fast path fails without a clock. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { before, describe, it } from "node:test";

import { durable, task, type Client } from "@baton/sdk";

import { suiteCleanup } from "../suite.ts";
import { until } from "../until.ts";
import { aTappedServer, type TappedServer } from "./a-tapped-server.ts";

const COUNT = 30;
/** Leaves out the loops of a server, whose count depends on time. */
const MOVES_WORK = /(insert into|update|delete from) baton\.(job|run|app_event|function_record)\b/;

const key = "${input.n}";
const large = Array.from({ length: 220 }, () => randomUUID()).join();
const all =
  (send: (client: Client, n: number) => Promise<unknown>) =>
  ({ client }: TappedServer) =>
    Promise.all(Array.from({ length: COUNT }, (_, n) => send(client, n)));

/** How concurrent calls send them, and the most statements and commits from there to their ends. */
const ROWS: Record<string, readonly [(baton: TappedServer) => Promise<unknown>, number, number]> = {
  plain: [all((client, n) => client.enqueue("plain", { n })), 2, 2],
  "an idempotency key": [
    all((client, n) => client.enqueue("plain", { n }, { idempotencyKey: randomUUID() })),
    3,
    2,
  ],
  "a limit": [all((client, n) => client.enqueue("limited", { n })), 10, 2],
  "an order": [all((client, n) => client.enqueue("ordered", { n })), 11, 2],
  "an event": [all((client, n) => client.emit("happened", { n })), 6, 2],
  "a large input": [all((client) => client.enqueue("plain", large)), 3, 3],
  "a transaction": [
    ({ pool }) =>
      pool.query(`select baton_outbox.enqueue('job', 'plain') from generate_series(1, ${COUNT})`),
    2,
    2,
  ],
};

describe("the cost of", () => {
  const cleanup = suiteCleanup();
  let baton: TappedServer;
  let [startedCount, allStarted] = [0, Promise.withResolvers<void>()];
  /** They end together, however they have started. */
  const run = () => ((startedCount += 1) === COUNT ? allStarted.resolve() : allStarted.promise);
  const five = durable({
    name: "five",
    run: async (_input, ctx) => {
      for (const name of "abcde") await ctx.step(name, () => 1);
    },
  });
  before(async () => {
    baton = await aTappedServer(cleanup);
    const tasks = [
      task({ name: "plain", on: "happened", run }),
      task({ name: "limited", limits: [{ key, count: 5 }], run }),
      task({ name: "ordered", limits: [{ key, ordered: true }], run }),
    ];
    await baton.worker({ tasks, workflows: [five], slots: 2 * COUNT });
  });

  /** The least of several rounds: the first fills caches, and a poll or a split message only adds to the counts. */
  async function assertCost(
    work: () => Promise<unknown>,
    statementsMax: number,
    commitsMax: number,
  ) {
    const rounds: (readonly string[])[][] = [];
    while (rounds.length < 10) {
      const commits: (readonly string[])[] = [];
      baton.tap.see = ({ committed }) =>
        void (committed?.some((text) => MOVES_WORK.test(text)) && commits.push(committed));
      await work();
      await until(async () => (await baton.pool.query("select from baton.job")).rowCount === 0);
      rounds.push([...commits]);
    }
    const [least = []] = rounds.sort((a, b) => a.flat().length - b.flat().length);
    const shown = least
      .map((texts) =>
        texts.map((text) => text.trim().replaceAll(/\s+/g, " ").slice(0, 80)).join("\n"),
      )
      .join("\n\n");
    const { length } = least.flat();
    assert.ok(
      length > 0 && length <= statementsMax && least.length <= commitsMax,
      `${length} statements in ${least.length} commits:\n${shown}`,
    );
  }

  for (const [name, [send, statements, commits]] of Object.entries(ROWS))
    it(`${COUNT} jobs (${name}) is at most ${statements} statements in ${commits} commits`, () => {
      const work = async () => {
        [startedCount, allStarted] = [0, Promise.withResolvers()];
        await send(baton);
        await allStarted.promise;
      };
      return assertCost(work, statements, commits);
    });

  it("a function is one statement for each step, besides its start and end", () =>
    assertCost(async () => (await baton.client.runs.start(five, null)).result(), 14, 7));

  it("a large input includes no pglz", async () => {
    await baton.client.enqueue("plain", "x".repeat(8_192), { queue: "unserved" });

    const { rows } = await baton.pool.query(
      "select pg_column_compression(input) as method from baton.job",
    );

    assert.notEqual(rows[0].method, "pglz");
  });
});
