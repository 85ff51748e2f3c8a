/** The overview's list of what needs a person. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { Fatal, task } from "@baton/sdk";

import { suiteCleanup } from "../../server/test/suite.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const mail = task({
  name: "mail",
  on: { event: "placed", input: { to: "${payload.email}" } },
  run: () => null,
});
const book = task({
  name: "book",
  limits: [{ name: "accounts", key: "${input}", ordered: true }],
  run: (_account: string) => Promise.reject(new Fatal("The ledger is closed")),
});

describe("the overview", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, [mail, book]);
  });

  it("takes its all-clear back when it cannot read the list", async (test) => {
    await (await site.client.enqueue("mail", null)).result();
    const page = await site.visit(test, "", { tolerated: /403/ });
    await page.getByText("Nothing needs your attention").waitFor();

    await page.route("**/api/v1/risks*", (route) => route.fulfill({ status: 403, json: {} }));

    await page.getByText("Cannot check for stuck work").waitFor();
    assert.equal(await page.getByText("Nothing needs your attention").count(), 0);
  });

  it("leads from each entry to its repair", async (test) => {
    const dead = await site.client.enqueue(book, "acme");
    await site.client.enqueue(book, "acme");
    await assert.rejects(dead.result());
    await site.client.emit("placed", {}, { id: "order 7" });
    await site.client.holds.pause("queue", "night", { reason: "The warehouse moves" });
    const page = await site.visit(test, "");
    const list = page.getByRole("region", { name: "Needs your attention" });

    await list
      .getByRole("listitem")
      .filter({ hasText: "ordered keys" })
      .getByText("What to do")
      .click();
    await list.getByText(`baton dlq skip ${dead.id} --namespace default`).waitFor();
    await checkScreen(page, "risks");
    for (const [link, button] of [
      ["key acme of book/accounts", "Skip"],
      ["placed order 7", "Dismiss"],
      ["book", "Mark as known"],
    ] as const) {
      await list.getByRole("link", { name: link, exact: true }).click();
      await page.getByRole("button", { name: button }).waitFor();
      await page.goBack();
    }
    await list.getByRole("button", { name: "Resume night" }).click();
    await list.getByText("Work is paused").waitFor({ state: "detached" });
  });
});
