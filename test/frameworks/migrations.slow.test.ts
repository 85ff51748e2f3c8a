/** Tools that manage the application's schema, while Baton runs in the same database. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import {
  aDebianPostgres,
  lacksDebianPostgres,
} from "../../packages/server/test/debian-postgres.ts";
import { onServer } from "../../packages/server/test/run-postgres.ts";
import { emptyProject, run } from "../../scripts/release/project.ts";
import { aStage, type Stage } from "../stage.ts";

const echo = task({ name: "echo", run: (text: string) => text });
/** Without partitions, which Baton adds while it runs. */
const OWN_OBJECTS = `
  select oid from pg_class where relnamespace::regnamespace::text like 'baton%' and not relispartition
  union all select oid from pg_proc where pronamespace::regnamespace::text like 'baton%' order by 1`;

describe("Baton's schemas and jobs outlast", { skip: lacksDebianPostgres() }, () => {
  for (const [kit, orm, filter] of [
    ["0.31", "0.45", ""],
    // From version 1, `push` drops every schema that it does not know. The manual has this line.
    ["1.0.0-rc.5", "1.0.0-rc.5", 'schemaFilter: ["public"]'],
  ])
    it(`generate, migrate and push of drizzle-kit ${kit}`, async (t) => {
      const app = await anApplication(
        aStage(t),
        `drizzle-kit@${kit}`,
        `drizzle-orm@${orm}`,
        "pg@8",
      );
      const schema = (more: string) =>
        `import { pgTable, integer } from "drizzle-orm/pg-core"; export const orders = pgTable("orders", { id: integer(), ${more} });`;
      app.write(
        "drizzle.config.ts",
        `export default { dialect: "postgresql", schema: "schema.ts", dbCredentials: { url: process.env.APP_DATABASE }, ${filter} };`,
      );

      app.write("schema.ts", schema(""));
      await app.run("drizzle-kit generate");
      await app.run("drizzle-kit migrate");
      await app.check("select id from orders");
      app.write("schema.ts", schema("total: integer()"));
      await app.run("drizzle-kit push --force");
      await app.check("select total from orders");
    });

  // Version 7 migrates only with a native engine, which is on no registry. This one has it as WebAssembly too.
  it("migrate, reset and db push of Prisma 6", async (t) => {
    const app = await anApplication(aStage(t), "prisma@6.19", "@prisma/adapter-pg@6.19");
    const schema = (more: string) =>
      `datasource db {\n provider = "postgresql"\n url = env("APP_DATABASE")\n}\nmodel orders {\n id Int @id\n ${more}\n}\n`;
    app.write(
      "prisma.config.ts",
      `import { PrismaPg } from "@prisma/adapter-pg";
      import { defineConfig } from "prisma/config";
      import pg from "pg";
      // The adapter lacks the types of the catalog: char, name and name[].
      const { addFields } = pg.Result.prototype;
      pg.Result.prototype.addFields = function (fields) {
        for (const one of fields) one.dataTypeID = { 18: 1042, 19: 25, 1003: 1009 }[one.dataTypeID] ?? one.dataTypeID;
        addFields.call(this, fields);
      };
      export default defineConfig({
        experimental: { adapter: true }, engine: "js", schema: "schema.prisma",
        adapter: async () => new PrismaPg({ connectionString: process.env.APP_DATABASE }),
      });`,
    );

    app.write("schema.prisma", schema(""));
    await app.run("prisma migrate dev --name first");
    await app.run("prisma migrate deploy");
    await app.run("prisma migrate reset --force");
    await app.check("select id from orders");
    app.write("schema.prisma", schema("total Int?"));
    await app.run("prisma db push");
    await app.check("select total from orders");
  });
});

async function anApplication(stage: Stage, ...packages: readonly string[]) {
  // Prisma's WebAssembly engine crashes on PostgreSQL 18, also without Baton.
  const { url } = await aDebianPostgres(stage);
  const connection = { connectionString: url };
  const rowsOf = (text: string) => onServer(connection, async (db) => (await db.query(text)).rows);
  const project = emptyProject(aDirectory(stage), "application");
  await run(project, "npm", "install", "--ignore-scripts", "--legacy-peer-deps", ...packages);
  const env = {
    ...project.env,
    APP_DATABASE: url,
    // Without these, Prisma downloads its native engines, and looks for updates.
    PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
    PRISMA_QUERY_ENGINE_LIBRARY: process.execPath,
    CHECKPOINT_DISABLE: "1",
  };
  const baton = await embedBaton({ databaseUrl: env.APP_DATABASE, tasks: [echo] });
  stage.after(() => baton.stop());
  const { id } = await baton.enqueue(echo, "before");
  const objects = await rowsOf(OWN_OBJECTS);
  return {
    write: (name: string, text: string) => writeFileSync(path.join(project.cwd, name), text),
    run: (command: string) =>
      run({ ...project, env }, "node", ...`node_modules/.bin/${command}`.split(" ")),
    /** @param query needs the migration */
    check: async (query: string) => {
      const job = await onServer(connection, async (tx) => {
        await tx.query(`begin; ${query}`);
        const entry = await baton.enqueue(echo, "after", { tx });
        await tx.query("commit");
        return entry;
      });
      assert.deepEqual([await baton.job(id).result(), await job.result()], ["before", "after"]);
      assert.deepEqual(await rowsOf(OWN_OBJECTS), objects);
    },
  };
}
