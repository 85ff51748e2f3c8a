/** Generated writers and their readers move between two servers, and the first worker is killed. */
import assert from "node:assert/strict";
import path from "node:path";
import { describe, it } from "node:test";

import { createClient, type StreamEvent } from "@baton/sdk";
import * as fc from "fast-check";

import { pruneStreams } from "../../src/streams/module.ts";
import { randomOf } from "../../../torture/src/random.ts";
import { aTcpProxy } from "../../../torture/src/tcp-proxy.ts";
import { aServer, startCli } from "../cli.ts";
import { TestedBaton } from "../functions/a-baton.ts";
import { SEED, sized } from "../seed.ts";
import { until } from "../until.ts";
import { validChunks } from "./events.ts";
import { writers } from "./writing-program.ts";

const MODULE = path.join(import.meta.dirname, "writing-program.ts");
const attempts = fc.array(
  fc.record({
    streams: fc.oneof(
      fc.array(fc.constant("a"), { maxLength: 2 }),
      fc.array(fc.constantFrom("a", "b"), { minLength: 10, maxLength: 40 }),
    ),
    end: fc.constantFrom("return", "throw", "hang"),
  }),
  { minLength: 1, maxLength: 3 },
);
const plans = fc.array(fc.tuple(attempts, attempts), { minLength: 1, maxLength: 4 });

describe("streams under kills and reconnects", () => {
  const baton = new TestedBaton();

  it("end with the chunks of each last attempt, and resume anywhere", async (t) => {
    const random = randomOf(SEED);
    const other = await aServer(t, { DATABASE_URL: baton.server.databaseUrl });
    const ofWorkers = await aTcpProxy(t, baton.server.address);
    const ofReaders = await aTcpProxy(t, other.address);
    const client = createClient({ address: ofReaders.address });
    t.after(() => client.close());
    const flags = "--no-built-in --slots 200 --lease-ms 4000 --metrics-port off".split(" ");
    const worker = (env: Record<string, string>) =>
      startCli(t, ["worker", "--tasks", MODULE, "--address", ofWorkers.address, ...flags], { env });
    const inputs = await fc.sample(plans, { seed: SEED, numRuns: sized({ usual: 15, full: 80 }) });
    const runs = await baton.client.runs.startMany(writers, inputs);
    let readCount = 0;
    const read = async (runId: string, name: string) => {
      const events: StreamEvent[] = [];
      for await (const event of client.streams.read({ runId }, name)) {
        events.push(event);
        readCount += 1;
        if (readCount % (8 * runs.length) !== 0) continue;
        (random() < 0.6 ? ofWorkers : ofReaders).moveTo(
          (random() < 0.5 ? other : baton.server).address,
        );
      }
      return events;
    };
    const readers = runs.flatMap((run) =>
      ["a", "b"].map((name) => ({ run, name, all: read(run.id, name) })),
    );

    const doomed = worker({ IS_DOOMED: "yes" });
    await until(() => readCount > 12 * runs.length);
    doomed.child.kill("SIGKILL");
    worker({});

    let resetCount = 0;
    for (const { run, name, all } of readers) {
      const [events, results] = await Promise.all([all, run.result()]);
      const valid = validChunks(events);
      assert.deepEqual(
        results.map((_, index) =>
          valid.filter(({ source }) => source === `s${index}`).map(({ value }) => value),
        ),
        results.map((written) => written.filter((value) => value.startsWith(name))),
      );
      assert.deepEqual(
        events.map((event) => (event.kind === "end" ? event.state : event.position)),
        [...events.keys().drop(1), "succeeded"],
      );
      const after = Math.floor(random() * events.length);
      assert.deepEqual(await Array.fromAsync(run.stream(name, { after })), events.slice(after));
      resetCount += events.filter(({ kind }) => kind === "reset").length;
    }
    assert.ok(resetCount > 5);
  });

  it("are deleted with their owners, and only then", async () => {
    const { pool } = baton;
    const owners = async () => {
      const { rows } = await pool.query<{ id: string }>(`
        select owner_id as id from baton.stream union all select owner_id from baton.stream_entry
        union all select owner_id from baton.stream_writer order by id`);
      return rows.map(({ id }) => id);
    };
    const before = await owners();
    const gone = before[before.length >> 1];
    await pool.query("delete from baton.run_finished where id = $1", [gone]);

    await pruneStreams({
      query: async (statement) => {
        const { text, values } = statement.compile();
        return (await pool.query(text, [...values])).rows;
      },
    });

    assert.notEqual(gone, undefined);
    assert.deepEqual(
      await owners(),
      before.filter((id) => id !== gone),
    );
  });
});
