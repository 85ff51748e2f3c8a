/** Incoming webhooks in the dashboard: a real server, and a real browser. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { task } from "@baton/sdk";

import { suiteCleanup } from "../../server/test/suite.ts";
import { signed } from "../../server/test/webhooks/senders.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { aSite, assertAccessible } from "./a-site.ts";

describe("webhooks in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();

  it("shows why deliveries were refused, and leads to the job of an accepted one", async (test) => {
    const { client, visit } = await aSite(cleanup, [task({ name: "book", run: () => null })]);
    await client.secrets.set("stripe-key", "the right key", { tasks: [] });
    const { url } = await client.webhooks.put({
      ...{ name: "payments", scheme: "stripe", secrets: ["stripe-key"], task: "book" },
      ...{ filter: 'body.type == "paid"', idempotencyKey: "${body.order}" },
    });
    for (const [key, event] of [
      ["the right key", { id: "evt_1", type: "paid", order: "A1" }],
      ["the right key", { id: "<b>evt_2</b>", type: "created" }],
      ["the right key", { id: "evt_3", type: "paid" }],
      ["a wrong key", { id: "evt_4" }],
    ] as const) {
      const text = JSON.stringify(event);
      const { headers } = await signed("stripe", key, { id: "", text });
      await fetch(url, { method: "POST", headers, body: text });
    }
    const page = await visit(test, "settings");
    const row = (name: RegExp) => page.getByRole("row", { name });

    await page.getByRole("link", { name: "Webhooks" }).click();
    await row(/payments Stripe Submits a job of book rejected/).waitFor();
    await assertAccessible(page);
    await page.getByRole("link", { name: "payments" }).click();
    await row(/signature does not match.* rejected/).waitFor();
    await row(/evt_3 .*has no text or number.* failed/).waitFor();
    await row(/<b>evt_2<.b> The filter is false. ignored/).waitFor();
    await assertAccessible(page);
    await page.getByLabel("Outcome").selectOption("accepted");
    await page.reload();
    await row(/evt_1 accepted/).waitFor();
    assert.equal(await row(/evt_/).count(), 1);
    await row(/evt_1/).getByRole("link").click();

    await page.getByRole("heading", { name: "book" }).waitFor();
  });
});
