import { randomBytes } from "node:crypto";

import type pg from "pg";

import { databaseUrl } from "../../packages/server/test/database.ts";
import { onServer } from "../../packages/server/test/run-postgres.ts";

/** An empty database, and an owner of the same name who is no superuser. */
export async function anOwner(server: pg.ClientConfig) {
  const name = `shop_${randomBytes(4).toString("hex")}`;
  const asAdmin = (text: string) => onServer(server, (db) => db.query(text));
  await asAdmin(`create user ${name} password 'own'`);
  await asAdmin(`create database ${name} owner ${name}`);
  const connection = { ...server, database: name, user: name, password: "own" };
  return { name, asAdmin, connection, url: databaseUrl(connection) };
}
