/** Values of each type go through each place, from each language to each other one. Each arrives equal, or is refused by its name. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { it } from "node:test";

import { OUTBOX_SQL, type Client } from "@baton/sdk";
import fc from "fast-check";

import { aPool } from "../../packages/server/test/a-pool.ts";
import { databaseUrl } from "../../packages/server/test/database.ts";
import { SEED, sized } from "../../packages/server/test/seed.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { aSite } from "../../packages/server/test/values/a-site.ts";
import { buildGoProgram, lacksGo } from "../go-environment.ts";
import { lacksPython, pythonEnvironment } from "../python-environment.ts";
import { startOtherWorker } from "./other-worker.ts";
import { typeScriptParty, type Order, type Spelling } from "./values-tasks.ts";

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
const SPELLINGS = [...EDGES, ...fc.sample(GENERATED, { seed: SEED, numRuns })];

/** @returns the spelling of what the reader has got */
type Place = (writer: string, reader: string, spelling: Spelling) => Promise<unknown>;

function placesOf(client: Client): Record<string, [string[], string[] | "same", Place]> {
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
  return {
    "an input": [PARTIES, PARTIES, input],
    "a result": [PARTIES, PARTIES, result],
    "a run's input, a step and a call": [PARTIES, PARTIES, run],
    "an event": [PARTIES, PARTIES, event],
    "a signal": [PARTIES, PARTIES, waiting("signal")],
    "a message": [WITH_FUNCTIONS, PARTIES, waiting("message")],
    // Python reads state as plain JSON, which has no types to get wrong.
    state: [WITH_FUNCTIONS, ["ts", "ts-plain"], state],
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
  const spell = (input: string) => ({ spell: { task: "go-spell", input } });
  const output = "${spell.output}";
  await client.workflows.put({ name: "go-workflow", steps: spell("${input}"), output });
  const steps = { go: { wait: { signal: "go" } }, ...spell("${go.output}") };
  await client.workflows.put({ name: "go-waiter", steps, output });

  for (const [name, [writers, readers, place]] of Object.entries(placesOf(client)))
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
