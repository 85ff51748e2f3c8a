import assert from "node:assert/strict";
import { cpSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { before, describe, it } from "node:test";

import { aDirectory } from "../../packages/server/test/a-directory.ts";
import { suiteCleanup } from "../../packages/server/test/suite.ts";
import { run, type Project } from "../../scripts/release/project.ts";
import { aStage } from "../stage.ts";
import { until } from "../until.ts";
import { aShop, WAIT_MS_MAX, type Shop } from "./a-shop.ts";
import { installExamples } from "./install-examples.ts";

const EXAMPLES = ["nestjs", "nextjs"];

describe("the framework examples", () => {
  const cleanup = suiteCleanup();
  let installed: Project;
  const projectOf = (name: string) => ({ ...installed, cwd: path.join(installed.cwd, name) });
  before(async () => {
    installed = await installExamples(aDirectory(cleanup), EXAMPLES);
  });

  for (const name of EXAMPLES)
    it(`${name} runs committed jobs, guards the dashboard and drains on SIGTERM`, async (t) => {
      // It checks the types. It has no DATABASE_URL, so it fails if it starts Baton.
      await run(projectOf(name), "npm", "run", "build");

      const shop = await aShop(aStage(t), projectOf(name), "start");

      await checkOrders(shop);
      await checkDashboard(shop);
      await checkShutdown(shop);
    });

  it("nextjs runs from its standalone output, far from the project", async (t) => {
    const project = projectOf("nextjs");
    const stage = aStage(t);
    const env = { ...project.env, STANDALONE: "true" };
    await run({ ...project, env }, "npm", "run", "build");
    const output = path.join(project.cwd, ".next/standalone");
    // In a workspace, the output mirrors the root, and has the application in a subfolder.
    const start = {
      "start:standalone":
        "NEXT_MANUAL_SIG_HANDLE=true HOSTNAME=127.0.0.1 node out/nextjs/server.js",
    };
    const aContainer = () => ({
      ...project,
      cwd: aDirectory(stage, { "package.json": JSON.stringify({ scripts: start }) }),
    });
    const [incomplete, complete] = [aContainer(), aContainer()];
    cpSync(output, path.join(incomplete.cwd, "out"), { recursive: true, verbatimSymlinks: true });

    await run(project, "npx", "baton", "standalone");

    renameSync(output, path.join(complete.cwd, "out"));
    const shop = await aShop(stage, complete, "start:standalone");
    await checkOrders(shop);
    await checkDashboard(shop);
    await checkShutdown(shop);
    const broken = await aShop(stage, incomplete, "start:standalone");
    await broken.printed(/run "baton standalone" after "next build"/);
  });

  it("nextjs runs an edited task on the same server", async (t) => {
    const project = projectOf("nextjs");
    const shop = await aShop(aStage(t), project, "dev");
    await checkOrders(shop);
    const file = path.join(project.cwd, "baton/tasks.ts");

    writeFileSync(file, readFileSync(file, "utf8").replace("Thank you!", "Edited"));

    await until("a receipt from the new code", WAIT_MS_MAX, async () => {
      await shop.order("pen");
      return (await shop.db.query("select 1 from receipts where text = 'Edited'")).rows[0];
    });
    assert.deepEqual(await shop.row("select count(*)::int from baton.server"), { count: 1 });
  });
});

async function checkOrders({ order, row, db }: Shop): Promise<void> {
  assert.deepEqual([await order("unicorn"), await order("book")], [409, 201]);
  const { id } = await row("select id from orders where is_confirmed");
  assert.deepEqual((await db.query("select order_id from receipts")).rows, [{ order_id: id }]);
}

/** Leaves an event stream open, as a browser does. */
async function checkDashboard({ request, admin, row }: Shop): Promise<void> {
  assert.equal((await request("/admin/baton/api/v1/jobs")).status, 401);

  const page = await admin("");
  assert.equal(new URL(page.url).pathname, "/admin/baton/ui/");
  const script = await admin(`/ui/${/assets\/[^"]+\.js/.exec(await page.text())?.[0]}`);
  assert.match(script.headers.get("content-type") ?? "", /javascript/);
  assert.match(await script.text(), /function|import/);

  const submitted = await admin("/api/v1/jobs", { task: "send-receipt", input: 1_000 });
  assert(submitted.ok, await submitted.text());
  await row("select 1 from receipts where order_id = 1000");

  const events = await admin("/api/v1/summary/events");
  assert.equal(events.headers.get("content-encoding"), null);
  const first = await events.body?.getReader().read();
  assert.match(new TextDecoder().decode(first?.value), /^retry:/);
}

async function checkShutdown({ child, db, ended, order, printed, row }: Shop): Promise<void> {
  await db.query("begin; lock table receipts");
  await order("lamp");
  await row(`
    select 1 from pg_locks
     where not granted and pg_backend_pid() = any(pg_blocking_pids(pid))`);

  child.kill("SIGTERM");
  await printed(/Finishing running jobs/);
  await db.query("commit");
  await ended();

  const lamp = await row("select is_confirmed from orders where item = 'lamp'");
  assert.deepEqual(lamp, { is_confirmed: true });
}
