/** Values of each type go through each place, from each language to each other one. Each arrives equal, or is refused by its name. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { it } from "node:test";

import { OUTBOX_SQL, type Client } from "@baton/sdk";
import { readValue } from "@baton/sdk/internal";
import * as fc from "fast-check";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { runCli } from "../../packages/server/test/cli.ts";
import { databaseUrl } from "../../packages/server/test/database.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aSite } from "../../packages/server/test/values/a-site.ts";
import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { startOtherWorker } from "./other-worker.ts";
import { spell, typeScriptParty, type Box, type Order, type Spelling } from "./values-tasks.ts";

const skip = lacksPython() || lacksGo();
const go = skip === false ? await buildGoProgram("./internal/conformance/values") : "";

/** The plain parties have the defaults. The others have the options that docs/values.md advises, so they must refuse nothing. */
const PARTIES = ["ts", "ts-plain", "py", "py-plain", "go"];
const WITH_FUNCTIONS = PARTIES.filter((party) => party !== "go");

const hexOf = (data: string | Uint8Array): string => Buffer.from(data).toString("hex");
const bitsOf = (float: number): string =>
  hexOf(new Uint8Array(new Float64Array([float]).buffer).toReversed());

const EDGES: Spelling[] = [
  {
    ...{ integer: "9007199254740993", float: bitsOf(3), decimal: "12.50", data: "", text: "" },
    ...{ time: "0", count: "0", note: "absent" },
  },
  {
    ...{ integer: "7", float: bitsOf(1e21), decimal: "0.10", data: hexOf("PAID") },
    ...{ text: hexOf("9007199254740993"), time: "1901188800123", count: "2", note: "present" },
  },
  {
    ...{ integer: "-9223372036854775808", float: bitsOf(2 ** 60), decimal: "-1", data: "ffd8ffe0" },
    ...{ text: hexOf("ü😀\u2028\\"), time: "-1", count: "1", note: "absent" },
  },
];
const GENERATED = fc.record<Spelling>({
  integer: fc.oneof(fc.integer(), fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n)).map(String),
  // JSON.stringify writes -0 as 0, which every comparison takes as equal.
  float: fc.double({ noNaN: true, noDefaultInfinity: true }).map((one) => bitsOf(one + 0)),
  decimal: fc.tuple(fc.bigInt(1n, 10n ** 30n), fc.nat(99)).map((parts) => parts.join(".")),
  data: fc.uint8Array().map(hexOf),
  text: fc.string({ unit: "grapheme" }).map(hexOf),
  time: fc.integer({ min: -2e12, max: 1e13 }).map(String),
  count: fc.nat(3).map(String),
  note: fc.constantFrom("absent", "present"),
});
const numRuns = sized({ usual: 1, full: 30 });
const SPELLINGS = [...EDGES, ...(await fc.sample(GENERATED, { seed: SEED, numRuns }))];

/** @returns the spelling of what the reader has got */
type Place = (writer: string, reader: string, spelling: Spelling) => Promise<unknown>;

function placesOf(
  client: Client,
  cleanup: ReturnType<typeof testCleanup>,
  env: Record<string, string>,
): Record<string, [string[], string[] | "same", Place]> {
  const obey = async (party: string, order: Partial<Order>) =>
    (await client.enqueue(`${party}-obey`, { other: "", id: "", ...order })).result();
  /** A function that cannot read a value pauses, and its pause has the refusal. */
  const outputOf = async (id: unknown) => {
    let run = await client.runs.get(String(id));
    await until(async () => {
      run = await client.runs.get(run.id);
      return run.state !== "running" || run.pause !== undefined;
    });
    if (run.state === "succeeded") return run.output;
    throw new Error(run.pause?.reason ?? run.error?.message);
  };
  const waiting =
    (place: string): Place =>
    async (writer, reader, spelling) => {
      const { id } = await client.runs.start(`${reader}-waiter`, null);
      await obey(writer, { place, id, spelling });
      return outputOf(id);
    };
  const own =
    (place: string): Place =>
    (party, _, spelling) =>
      obey(party, { place, spelling });

  const input: Place = async (writer, other, spelling) =>
    client.job(String(await obey(writer, { place: "input", other, spelling }))).result();
  const result: Place = async (writer, reader, spelling) => {
    const { id } = await client.enqueue(`${writer}-make`, spelling);
    return obey(reader, { place: "result", id, spelling });
  };
  const run: Place = async (writer, other, spelling) =>
    outputOf(await obey(writer, { place: "run", other, spelling }));
  const event: Place = async (writer, other, spelling) => {
    const id = randomUUID();
    await obey(writer, { place: "event", other, id, spelling });
    const [delivery] = (await client.appEvents.get(`${other}.happened`, id)).deliveries;
    if (delivery?.jobId === undefined) throw new Error(JSON.stringify(delivery));
    return client.job(delivery.jobId).result();
  };
  const state: Place = async (writer, reader, spelling) => {
    const { id } = await client.runs.start(`${writer}-publisher`, spelling);
    await outputOf(id);
    return obey(reader, { place: "state", id, spelling });
  };
  const chunk: Place = async (writer, reader, spelling) => {
    const id = String(await obey(writer, { place: "chunk", spelling }));
    return obey(reader, { place: "chunks", id, spelling });
  };
  const printed: Place = async (writer, _, spelling) => {
    const job = await client.enqueue(`${writer}-make`, spelling);
    await job.result().catch(() => undefined);
    const ended = await client.getJob(job.id);
    if (ended.state !== "succeeded") throw new Error(ended.error?.message);
    const { stdout } = await runCli(cleanup, ["status", job.id, "--json"], { env });
    return spell((readValue(stdout, "bigint") as { result: Box }).result);
  };
  return {
    "an input": [PARTIES, PARTIES, input],
    "a result": [PARTIES, PARTIES, result],
    "a run's input, a step and a call": [PARTIES, PARTIES, run],
    "an event": [PARTIES, PARTIES, event],
    "a signal": [PARTIES, PARTIES, waiting("signal")],
    "a message": [WITH_FUNCTIONS, PARTIES, waiting("message")],
    // Python reads state and chunks as plain JSON, which has no types to get wrong.
    state: [WITH_FUNCTIONS, ["ts", "ts-plain"], state],
    "a chunk": [PARTIES, ["ts", "ts-plain"], chunk],
    "the CLI's output": [PARTIES, "same", printed],
    "a checkpoint": [PARTIES, "same", own("checkpoint")],
    "the result of a transaction": [PARTIES, "same", own("transaction")],
  };
}

/** The fields that a refusal may name. */
function refusableFields(place: string, parties: string[], { integer }: Spelling): string[] {
  const isLarge = !Number.isSafeInteger(Number(integer));
  const isUntyped = place === "a checkpoint" && parties.some((one) => one.startsWith("py"));
  return [
    ...(parties.includes("ts-plain") && isLarge ? ["integer"] : []),
    ...(parties.includes("py-plain") ? ["data"] : []),
    ...(isUntyped ? ["decimal"] : []),
  ];
}

it("values between languages", { skip }, async (t) => {
  const cleanup = testCleanup(t);
  const site = await aSite(cleanup);
  const pool = aPool(cleanup, site.connection);
  await pool.query(OUTBOX_SQL);
  const server = await site.start({});
  const client = server.connect({});
  for (const name of ["ts", "ts-plain"]) {
    const options = name === "ts" ? ({ largeIntegers: "bigint" } as const) : {};
    await server.work(typeScriptParty(name, options, server.connect(options), pool));
  }
  const env = { BATON_ADDRESS: server.address, BATON_URL: server.url };
  const url = databaseUrl(site.connection);
  await Promise.all([
    startOtherWorker(cleanup, [pythonEnvironment(), "values_worker.py", url], env),
    startOtherWorker(cleanup, [go, url], env),
  ]);
  // Go has no durable functions, so graphs pass the values on to its task.
  const spelt = (input: string) => ({ spell: { task: "go-spell", input } });
  const output = "${spell.output}";
  await client.workflows.put({ name: "go-workflow", steps: spelt("${input}"), output });
  const steps = { go: { wait: { signal: "go" } }, ...spelt("${go.output}") };
  await client.workflows.put({ name: "go-waiter", steps, output });

  // TypeScript has no durations, and those of Python and Go have no common form.
  for (const writer of ["py", "go"])
    for (const other of ["py", "go"])
      await t.test(
        `a duration from ${writer} to ${other} is equal, or refused by name`,
        async () => {
          const order = {
            place: "duration",
            other,
            id: "",
            spelling: { ...EDGES[0], time: "90500" },
          };
          const sender = await client.enqueue(`${writer}-obey`, order);

          const got = sender.result().then((id) => client.job(String(id)).result());

          if (writer === other) assert.equal(await got, 90_500);
          else await assert.rejects(got, /input\.pause\b/);
        },
      );

  for (const [name, [writers, readers, place]] of Object.entries(placesOf(client, cleanup, env)))
    for (const writer of writers)
      await t.test(`arrive equal from ${writer} in ${name}, or are refused by name`, async () => {
        const sent = (readers === "same" ? [writer] : readers).flatMap((reader) =>
          SPELLINGS.map(async (spelling) => {
            const fields = refusableFields(name, [writer, reader], spelling);
            const got = await place(writer, reader, spelling).catch((error: Error) =>
              fields.some((field) => new RegExp(`\\b${field}\\b`).test(error.message))
                ? spelling
                : error.message,
            );
            return [
              { reader, got },
              { reader, got: spelling },
            ];
          }),
        );

        const pairs = await Promise.all(sent);

        assert.deepEqual(
          pairs.map(([got]) => got),
          pairs.map(([, expected]) => expected),
        );
      });
});
