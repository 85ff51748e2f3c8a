import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import path from "node:path";

import pg from "pg";

import { freePorts } from "../../packages/server/src/local-cluster/free-ports.ts";
import { aDatabaseConnection, databaseUrl } from "../../packages/server/test/database.ts";
import type { Project } from "../../scripts/release/project.ts";
import type { Stage } from "../stage.ts";
import { until, within } from "../until.ts";

export const WAIT_MS_MAX = 120_000;
const PASSWORD = "password of the test";

/** Runs a script of an installed example on a database of its own. */
export async function aShop(
  stage: Stage,
  project: Project,
  script: "start" | "dev" | "start:standalone",
) {
  const connection = await aDatabaseConnection(stage);
  const db = new pg.Client(databaseUrl(connection));
  await db.connect();
  stage.after(() => db.end());
  const { scripts } = JSON.parse(readFileSync(path.join(project.cwd, "package.json"), "utf8"));
  // Without npm in between, signals reach the application alone.
  const child = spawn("env", String(scripts[script]).split(" "), {
    cwd: project.cwd,
    detached: true,
    env: {
      ...project.env,
      PATH: `${path.join(project.cwd, "../node_modules/.bin")}:${project.env["PATH"]}`,
      ADMIN_PASSWORD: PASSWORD,
      DATABASE_URL: databaseUrl(connection),
      NO_COLOR: "1",
      // The standalone server reads 0 as 3000.
      PORT: script === "start:standalone" ? String(await freePorts(1)) : "0",
    },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => (output += data));
  // The embedded server shares standard error, so this waits for its end too.
  const closed = once(child, "close");
  const ended = () => within(WAIT_MS_MAX, "the end of all processes", closed);
  const isRunning = () => (child.exitCode ?? child.signalCode) === null;
  stage.after(async () => {
    if (isRunning()) process.kill(-Number(child.pid), "SIGKILL");
    if (stage.hasFailed) console.error(output.slice(-5_000));
    await ended();
  });
  const printed = (pattern: RegExp) =>
    until(String(pattern), WAIT_MS_MAX, () => {
      assert(isRunning(), "the application has ended");
      return pattern.exec(output) ?? undefined;
    });
  const [, url] = await printed(/Local: +(http:\S+)\s/);
  const request = (route: string, options: RequestInit = {}) =>
    fetch(`${url}${route}`, { ...options, signal: AbortSignal.timeout(WAIT_MS_MAX) });
  const json = { "content-type": "application/json" };
  return {
    ...{ child, db, ended, printed, request },
    /** Waits for the first row of a query. */
    row: (query: string) => until(query, WAIT_MS_MAX, async () => (await db.query(query)).rows[0]),
    /** @returns the HTTP status */
    order: async (item: string) => {
      const body = JSON.stringify({ item });
      return (await request("/orders", { method: "POST", headers: json, body })).status;
    },
    admin: (route: string, body?: object) =>
      request(`/admin/baton${route}`, {
        headers: { ...json, authorization: `Basic ${btoa(`admin:${PASSWORD}`)}` },
        ...(body && { method: "POST", body: JSON.stringify(body) }),
      }),
  };
}

export type Shop = Awaited<ReturnType<typeof aShop>>;
