/** The drivers and ORMs that applications use. They are large, so only the slow tier installs them, outside the repository. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import os from "node:os";
import path from "node:path";

import { Kysely, PostgresDialect } from "kysely";
import type pg from "pg";

const MANIFEST = JSON.stringify({
  dependencies: {
    "@prisma/adapter-pg": "7.10.1",
    "@prisma/client": "7.10.1",
    prisma: "7.10.1",
    "drizzle-orm": "0.45.4",
    knex: "3.3.0",
    postgres: "4.4.0",
    typeorm: "1.1.4",
  },
});
const SCHEMA = `generator client {
  provider = "prisma-client-js"
}
datasource db {
  provider = "postgresql"
}
model Order {
  id Int @id
}
`;
const home = path.join(
  os.homedir(),
  ".cache",
  `baton-orms-${hash("sha256", MANIFEST + SCHEMA).slice(0, 12)}`,
);
const load = createRequire(path.join(home, "index.js"));

/** Installs them where that is possible. @returns why tests are skipped, or false */
export function lacksLibraries(): string | false {
  if (existsSync(home)) return false;
  // Several test files may install at once.
  const cwd = `${home}-${process.pid}`;
  using _ = { [Symbol.dispose]: () => rmSync(cwd, { recursive: true, force: true }) };
  mkdirSync(cwd, { recursive: true });
  writeFileSync(path.join(cwd, "package.json"), MANIFEST);
  writeFileSync(path.join(cwd, "schema.prisma"), SCHEMA);
  try {
    execFileSync(
      "npm",
      ["install", "--prefix", cwd, "--ignore-scripts", "--no-audit", "--no-fund"],
      { cwd, stdio: "pipe" },
    );
  } catch (error) {
    return `npm cannot install Prisma, Drizzle and the others: ${String(error)}`;
  }
  // Without these, Prisma downloads an engine that only migrations need, and looks for updates.
  const env = { PRISMA_SCHEMA_ENGINE_BINARY: process.execPath, CHECKPOINT_DISABLE: "1", HOME: cwd };
  execFileSync(process.execPath, ["node_modules/prisma/build/index.js", "generate", "--no-hints"], {
    cwd,
    env,
    stdio: "pipe",
  });
  if (!existsSync(home)) renameSync(cwd, home);
  return false;
}

/** All libraries' transactions pass for those of pg here. */
type Work = (tx: pg.PoolClient) => Promise<unknown>;

export interface Library {
  readonly db: pg.Pool;
  readonly transact: (work: Work) => Promise<unknown>;
  readonly close?: () => Promise<unknown>;
}

export function drizzleOver(client: pg.Client): pg.Pool {
  return load("drizzle-orm/node-postgres").drizzle(client);
}

export const LIBRARIES: Record<
  string,
  (pool: pg.Pool, connection: pg.ClientConfig, options?: object) => Promise<Library>
> = {
  Kysely: async (pool) => {
    const db = Object(new Kysely({ dialect: new PostgresDialect({ pool }) }));
    return { db, transact: (work) => db.transaction().execute(work) };
  },
  Drizzle: async (_, connection) => {
    const db = load("drizzle-orm/node-postgres").drizzle({ connection });
    // As in a-pool.ts. The other libraries add this listener themselves.
    db.$client.on("error", () => undefined);
    return { db, transact: (work) => db.transaction(work), close: () => db.$client.end() };
  },
  Prisma: async (_, connection, options) => {
    const adapter = new (load("@prisma/adapter-pg").PrismaPg)(connection);
    const db = new (load("@prisma/client").PrismaClient)({
      adapter,
      transactionOptions: { maxWait: 30_000, timeout: 30_000, ...options },
    });
    return { db, transact: (work) => db.$transaction(work), close: () => db.$disconnect() };
  },
  Knex: async (_, connection) => {
    const db = load("knex")({ client: "pg", connection: { ...connection } });
    return { db, transact: (work) => db.transaction(work), close: () => db.destroy() };
  },
  "Postgres.js": async (_, connection) => {
    const loaded = load("postgres");
    const db = (loaded.default ?? loaded)({ ...connection });
    return { db, transact: (work) => db.begin(work), close: () => db.end() };
  },
  TypeORM: async (_, { user, ...rest }) => {
    const db = await new (load("typeorm").DataSource)({
      type: "postgres",
      username: user,
      ...rest,
    }).initialize();
    return { db, transact: (work) => db.transaction(work), close: () => db.destroy() };
  },
};
