/** Figures are right, or say that they are not: after a crash, before they are read, while a refresh fails, and after a change. */
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";
import type { Page } from "playwright-core";

import { openDatabase } from "../../server/src/db/db.ts";
import { sql } from "../../server/src/db/sql.ts";
import { suiteCleanup } from "../../server/test/suite.ts";
import { until } from "../../server/test/until.ts";
import type { WorkHealthList } from "../src/gen/api.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const mail = task({ name: "mail", run: (_input: null) => Promise.reject(new Fatal("Refused")) });

/** The value of a figure or fact. */
const valueOf = (page: Page, name: string, value: string) =>
  page.locator(`dt:text-is("${name}") + dd`).getByText(value, { exact: true });
const stateChip = (page: Page, text: RegExp) =>
  page.getByRole("group", { name: "States" }).getByRole("button", { name: text });

describe("the figures of the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  const deadJobs = async (tag: string) => {
    const jobs = await site.client.enqueueMany(mail, [null, null, null], { tags: [tag] });
    await jobs.settled();
  };
  before(async () => {
    site = await aSite(cleanup, [mail]);
    const { workflows, runs } = site.client;
    const steps = { a: { wait: { signal: "go" } } };
    await workflows.put({ name: "fails", timeoutMs: 1, steps });
    await workflows.put({ name: "waits", steps });
    await runs.wait((await runs.start("fails", null)).id);
    await runs.start("waits", null);
    await deadJobs("first");
  });

  for (const [path, read, unknown, known] of [
    [
      "",
      /runs\/count.*state=failed/,
      (page: Page) => valueOf(page, "Failed", "–"),
      (page: Page) => valueOf(page, "Failed", "1"),
    ],
    [
      "",
      /statistics\/queues/,
      (page: Page) => valueOf(page, "Retrying", "–"),
      (page: Page) => valueOf(page, "Retrying", "0"),
    ],
    [
      "queues/default",
      /v1\/workers/,
      (page: Page) => valueOf(page, "Workers", "–"),
      (page: Page) => valueOf(page, "Workers", "1"),
    ],
    [
      "workflows",
      /runs\/count/,
      (page: Page) => page.getByRole("row", { name: /^fails –/ }),
      (page: Page) => page.getByRole("row", { name: /^fails failed 1/ }),
    ],
  ] as const)
    it(`are a dash on /${path} until ${read.source} has answered`, async (test) => {
      const page = await site.visit(test, path);
      const answer = Promise.withResolvers<void>();
      await page.route(read, (route) => answer.promise.then(() => route.continue()));
      await page.reload({ waitUntil: "commit" });

      await unknown(page).waitFor();
      answer.resolve();

      await known(page).waitFor();
      await page.unrouteAll({ behavior: "ignoreErrors" });
    });

  for (const [path, read, text] of [
    ["", /v1\/risks/, "dead-letter queue"],
    ["jobs", /v1\/jobs\?/, "in all"],
    ["runs", /v1\/runs\?/, "in all"],
    ["tasks", /statistics\/tasks/, "Failure rate"],
    ["tasks/mail", /statistics\/tasks/, "Latest jobs"],
    ["queues/default", /statistics\/queues/, "Retrying"],
    ["limits", /v1\/limits/, "No limits yet"],
  ] as const)
    it(`say on /${path} how old they are while their refresh is refused`, async (test) => {
      const page = await site.visit(test, path, { tolerated: /status of 429/ });
      await page.getByText(text).first().waitFor();

      await page.route(read, (route) => route.fulfill({ status: 429, body: "" }));

      await page.getByText(/as of \d\d:\d\d:\d\d/).waitFor();
    });

  it("say how old they are while their refresh hangs", async (test) => {
    const page = await site.visit(test, "limits");
    await page.getByText("No limits yet").waitFor();
    const answer = Promise.withResolvers<void>();

    await page.route(/v1\/limits/, (route) => answer.promise.then(() => route.continue()));

    await page.getByText("This page is out of date").waitFor();
    answer.resolve();
    await page.getByText("This page is out of date").waitFor({ state: "detached" });
    await page.unrouteAll({ behavior: "ignoreErrors" });
  });

  it("follow the user's own bulk change", async (test) => {
    await deadJobs("own");
    const page = await site.visit(test, "jobs?tag=own");
    await stateChip(page, /^dead ?3$/).waitFor();

    await page.getByRole("button", { name: "Delete all finished ones" }).click();
    await page.getByRole("dialog").getByRole("button", { name: "Delete them" }).click();
    await page.getByText("3 deleted").waitFor();
    await page.goBack();

    await page.getByText("No job matches").waitFor();
    await stateChip(page, /^dead$/).waitFor();
  });

  it("follow someone else's change, in the rows and in the counts above them", async (test) => {
    await deadJobs("other");
    const page = await site.visit(test, "jobs?tag=other");
    await stateChip(page, /^dead ?3$/).waitFor();
    await page.getByText("3 jobs in all").waitFor();

    await site.api("POST", "bulk-changes", { kind: "delete", filter: { tag: "other" } });

    await page.getByText("No job matches").waitFor();
    await stateChip(page, /^dead$/).waitFor();
  });

  it("say on every page with counts of jobs that a crash may have lost some", async (test) => {
    const db = openDatabase({
      connection: { connectionString: site.databaseUrl },
      connectionsMax: 1,
      applicationName: "test",
      onError: () => undefined,
    });
    test.after(() => db.close());
    // What a server that was killed leaves behind.
    await db.query(sql`
      with killed as (insert into baton.server (name, version, stopped_at, last_migration)
                      select 'killed', version, baton.clock(), last_migration from baton.server limit 1 returning id)
      insert into baton.count_writer (id, server_id, write_count) select gen_random_uuid(), id, 1 from killed`);
    await until(
      async () => (await site.api<WorkHealthList>("GET", "statistics/tasks")).countsLostAt !== null,
    );

    for (const path of ["", "tasks", "tasks/mail", "queues/default"]) {
      const page = await site.visit(test, path);
      await page.getByText("These figures may be too low").waitFor();
      await checkScreen(page, `lost-counts-${path.replace("/", "-") || "overview"}`);
    }
  });
});
