/** PostgreSQL parses and plans every statement of the server, in its variants, against the schema. See "Statements" in ../README.md. */
import assert from "node:assert/strict";
import { registerHooks } from "node:module";
import { join, relative } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";

import type pg from "pg";

import { OUTBOX_SQL } from "../../packages/sdk/src/outbox/schema.ts";
import { readStores, type Store } from "./read-stores.ts";
import type { Source } from "./sample.ts";
import type { Variant } from "./variants.ts";

const ROOT = join(import.meta.dirname, "../..");
const TRACED = import.meta.resolve("./traced-sql.ts");
/** The statements of these files are for earlier schemas, on which the upgrade tests run them. */
const MIGRATING = /\/db\/(migrate|migration-preludes)\.ts$/;

registerHooks({
  resolve: (specifier, context, next) => {
    const found = next(specifier, context);
    const isReplaced = found.url.endsWith("/src/db/sql.ts") && context.parentURL !== TRACED;
    return isReplaced ? { ...found, url: TRACED } : found;
  },
});
// These load the server's code, which must happen after the hook is in place.
const { clockSkip } = await import("../../packages/server/src/db/clock.ts");
const { openDatabase } = await import("../../packages/server/src/db/db.ts");
const { aDatabaseConnection } = await import("../../packages/server/test/database.ts");
const { sample } = await import("./sample.ts");
const { variantsOf } = await import("./variants.ts");
const { WRITTEN_CALLS } = await import("./written-calls.ts");

const stores = readStores(ROOT).filter(({ file }) => !MIGRATING.test(file));
const variants: (Variant & { readonly name: string })[] = [];
const reached = new Set<string>();
for (const [name, send] of Object.entries(WRITTEN_CALLS)) {
  const call = ({ database }: Source): unknown => Reflect.apply(send, undefined, [database]);
  add(name, await variantsOf(call, { words: [], rows: [] }, 10));
}
for (const store of stores) await search(store, 200);
// A branch that needs two rare values at once takes a longer search.
for (const store of stores)
  if (store.templates.some(({ place }) => !reached.has(place))) await search(store, 10_000);

async function search(store: Store, barrenCallsMax: number): Promise<void> {
  for (const [name, parameters] of store.functions) {
    const { [name]: send } = await import(pathToFileURL(store.file).href);
    const call = (source: Source): unknown => send(...parameters.map((one) => sample(one, source)));
    add(name, await variantsOf(call, store, barrenCallsMax));
  }
}

function add(name: string, found: readonly Variant[]): void {
  for (const variant of found) {
    variants.push({ ...variant, name });
    for (const place of variant.places) reached.add(place);
  }
}

/** @returns PostgreSQL's complaint, if it has one */
async function faultOf(client: pg.Client, text: string): Promise<string | undefined> {
  const count = Math.max(0, ...text.matchAll(/\$(\d+)/g).map(([, number]) => Number(number)));
  const nulls = count === 0 ? "" : `(${Array.from({ length: count }, () => "null").join(", ")})`;
  // Some faults of a query show only in its plan, such as an `on conflict` without a matching index. Other commands cannot be prepared.
  const check = /^[\s(]*(select|with|insert|update|delete)\b/.test(text)
    ? `prepare checked as ${text}\n; explain execute checked${nulls}`
    : `begin; ${text.includes("savepoint") ? "savepoint part;" : ""} ${text}`;
  const fault = await client.query(check).then(() => undefined, String);
  await client.query("rollback; deallocate all");
  return fault;
}

/** A connection to a database that also has the optional tables: the outbox, and the clock of a test server. */
async function aClient(t: TestContext): Promise<pg.Client> {
  const connection = await aDatabaseConnection(t);
  const db = openDatabase({
    connection,
    connectionsMax: 1,
    applicationName: "test",
    onError: assert.ifError,
  });
  await clockSkip(db, 0);
  const client = await db.connect("test");
  await db.close();
  t.after(() => client.end());
  await client.query(OUTBOX_SQL);
  await client.query("set plan_cache_mode = force_generic_plan");
  return client;
}

describe("the server's statements", () => {
  it("fit the schema in each of their variants", async (t) => {
    const client = await aClient(t);
    const faults = new Map<string, string>();

    for (const { name, text } of new Map(variants.map((one) => [one.text, one])).values()) {
      const fault = await faultOf(client, text);
      if (fault !== undefined) faults.getOrInsert(`${name}: ${fault}`, text);
    }

    assert.deepEqual([...faults.keys()], [], [...faults].flat().join("\n\n"));
  });

  it("are ASCII, so that a database in LATIN1 accepts them", () => {
    const others = variants.filter(({ text }) => /\P{ASCII}/u.test(text));

    assert.deepEqual([...new Set(others.map(({ name }) => name))], []);
  });

  it("have no template that was left unchecked", async (t) => {
    const client = await aClient(t);
    const unchecked: string[] = [];

    for (const { place, text } of stores.flatMap(({ templates }) => templates)) {
      if (reached.has(place)) continue;
      // A template without substitutions can be a whole statement, such as `begin`.
      if (!text || (await faultOf(client, text)) !== undefined)
        unchecked.push(relative(ROOT, place));
    }

    assert.deepEqual(
      unchecked,
      [],
      `No generated call has reached these templates. Add a call to written-calls.ts, or a string to FORMS in sample.ts:\n${unchecked.join("\n")}`,
    );
  });
});
