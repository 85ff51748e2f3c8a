/** Repairs in a real browser, against a payment provider that honours idempotency keys. Truthful answers leave each order paid once. */
import assert from "node:assert/strict";
import { before, describe, it } from "node:test";

import { createWorker, durable, Fatal, task } from "@baton/sdk";
import type { Locator, Page } from "playwright-core";

import { suiteCleanup } from "../../server/test/suite.ts";
import { whyNoBrowser } from "./a-browser.ts";
import { answerAbout, questionAbout, untilPlanned } from "./a-question.ts";
import { aSite, checkScreen, type Site } from "./a-site.ts";

const [STANDS, REVERSED, AGAIN] = ["It stands", "It happened, and was reversed", "Run it again"];
const CHARGES_AGAIN = /charge takes effect again under a new idempotency key/;

/** `timeout`: the charge goes through, and its response is lost. */
type Trouble = "timeout" | "ship" | "refund";

/** An order as its providers see it. A key that they know has no effect, also after a refund. */
class Order {
  readonly troubles: Set<Trouble>;
  readonly #keys = new Set<string>();
  paidCount = 0;
  shippedCount = 0;
  mailCount = 0;

  constructor(troubles: readonly Trouble[]) {
    this.troubles = new Set(troubles);
  }

  charge(key: string): string {
    if (this.#isNew(`charge ${key}`)) this.paidCount += 1;
    if (this.troubles.has("timeout")) throw new Error("The provider did not answer in time.");
    return key;
  }

  refund(key: string): void {
    if (this.troubles.has("refund")) throw new Fatal("Refunds are suspended.");
    // The shop has not learnt of the charge, and finds nothing to refund.
    if (this.troubles.has("timeout")) return;
    if (this.#isNew(`refund ${key}`)) this.paidCount -= 1;
  }

  ship(key: string): void {
    if (this.troubles.has("ship")) throw new Fatal("The warehouse is closed.");
    if (this.#isNew(`ship ${key}`)) this.shippedCount += 1;
  }

  mail(): void {
    this.mailCount += 1;
  }

  refundByHand(): void {
    assert.equal(this.paidCount, 1);
    this.paidCount = 0;
  }

  #isNew(key: string): boolean {
    return this.#keys.size < this.#keys.add(key).size;
  }
}

const orders = new Map<string, Order>();
const orderOf = (name: string): Order => orders.get(name) ?? assert.fail(`No order ${name}`);

const tasks = (["charge", "mail", "ship", "refund"] as const).map((name) =>
  task({
    name,
    maxAttempts: 1,
    run: (order: string, { idempotencyKey }) => orderOf(order)[name](idempotencyKey),
  }),
);

const sagaFunction = durable({
  name: "saga-function",
  async run(name: string, ctx) {
    const order = orderOf(name);
    await ctx.step("charge", ({ idempotencyKey }) => order.charge(idempotencyKey), {
      idempotent: false,
      compensate: (_result, { idempotencyKey }) => order.refund(idempotencyKey),
    });
    await ctx.step("ship", ({ idempotencyKey }) => order.ship(idempotencyKey));
  },
});

const reactingFunction = durable({
  name: "reacting-function",
  async run(name: string, ctx) {
    const step = (one: "charge" | "ship" | "refund") =>
      ctx.step(one, ({ idempotencyKey }) => orderOf(name)[one](idempotencyKey));
    await step("charge");
    try {
      await step("ship");
    } catch (error) {
      await step("refund");
      throw error;
    }
  },
});

const input = "${input}";
const charge = { task: "charge", input, idempotent: false };
const ship = { task: "ship", input, needs: "charge" };
const refund = { task: "refund", input };
const GRAPHS = {
  "saga-graph": { charge: { ...charge, compensate: refund }, ship },
  plain: { charge, ship },
  mailing: {
    charge,
    mail: { task: "mail", input, needs: "charge" },
    ship: { ...ship, needs: "mail" },
  },
  reacting: { charge, ship, refund: { ...refund, needs: "ship", when: "failed" } },
};

describe("repairs in the dashboard", { skip: whyNoBrowser() }, () => {
  const cleanup = suiteCleanup();
  let site: Site;
  before(async () => {
    site = await aSite(cleanup, tasks);
    const { address, apiKey } = site;
    const worker = createWorker({ address, apiKey, workflows: [sagaFunction, reactingFunction] });
    cleanup.after(() => worker.stop());
    await worker.start();
    for (const [name, steps] of Object.entries(GRAPHS))
      await site.api("PUT", `workflows/${name}`, { steps });
  });

  /** The troubles are over once the run has failed. */
  const aFailedOrder = async (workflow: string, troubles: readonly Trouble[], tag = "single") => {
    const [name, order] = [`order-${orders.size + 1}`, new Order(troubles)];
    orders.set(name, order);
    const { id } = await site.client.runs.start(workflow, name, {
      correlationId: name,
      tags: [tag],
    });
    assert.equal((await site.client.runs.wait(id)).state, "failed");
    order.troubles.clear();
    return { id, name, order };
  };
  const assertPaidOnce = async ({ id, order }: { readonly id: string; readonly order: Order }) => {
    const { state } = await site.client.runs.wait(id);
    assert.deepEqual([state, order.paidCount, order.shippedCount], ["succeeded", 1, 1]);
  };
  const button = (scope: Page | Locator, name: string): Locator =>
    scope.getByRole("button", { name, exact: true });
  const confirm = async (page: Page, action: string): Promise<void> => {
    await button(page.getByRole("dialog"), action).click();
    await page.getByRole("dialog").waitFor({ state: "detached" });
  };
  const assertAsks = async (page: Page, action: string): Promise<void> => {
    await untilPlanned(page, /Nothing runs yet, because charge/);
    assert.equal(await page.getByRole("radio", { checked: true }).count(), 0);
    assert.equal(await button(page.getByRole("dialog"), action).isDisabled(), true);
  };

  it("applies the answer about a charge in doubt to no refunded order, and lists every run left out", async (test) => {
    const refunded: Awaited<ReturnType<typeof aFailedOrder>>[] = [];
    // More than a page of the dry run.
    for (let count = 0; count < 101; count += 1)
      refunded.push(await aFailedOrder("reacting", ["ship"], "bulk"));
    const doubted = await aFailedOrder("reacting", ["timeout"], "bulk");
    const page = await site.visit(test, "runs?tag=bulk");
    const group = (name: RegExp): Locator => page.getByRole("group", { name });

    await button(page, "Retry all failed ones").click();
    await answerAbout(group(/^1 run of reacting/), "charge", STANDS).check();
    await answerAbout(group(/^1 run of reacting/), "refund", AGAIN).check();
    await page.getByText("This will retry 1 run. It will leave out 101 runs.").waitFor();
    await checkScreen(page, "bulk-retry");
    await button(page, "Retry them").click();

    await page.getByText("1 retried, 101 left out.").waitFor();
    await assertPaidOnce(doubted);
    assert.equal(refunded.filter(({ order }) => order.shippedCount > 0).length, 0);
    const leftOut = page.getByRole("list", { name: "Left out" }).getByRole("listitem");
    assert.equal(await leftOut.count(), 101);
    const [oldest = assert.fail()] = refunded;
    assert.match(await leftOut.last().innerText(), new RegExp(`reacting ${oldest.name} `));
    const address = await leftOut.last().getByRole("link").getAttribute("href");
    assert.equal(address, `/ui/runs/${oldest.id}`);

    await button(page, "Close").click();
    await button(page, "Retry all failed ones").click();
    const many = group(/^101 runs of reacting/);
    await answerAbout(many, "charge", REVERSED).check();
    await answerAbout(many, "refund", AGAIN).check();
    await untilPlanned(many, CHARGES_AGAIN);
    await page.getByLabel("Type 101").fill("101");
    await button(page, "Retry them").click();

    await page.getByText("101 retried, 0 left out.").waitFor();
    for (const one of refunded) await assertPaidOnce(one);
  });

  for (const workflow of ["saga-graph", "saga-function"]) {
    it(`charges anew after a charge in doubt was reversed: ${workflow}`, async (test) => {
      const failed = await aFailedOrder(workflow, ["timeout"]);
      failed.order.refundByHand();
      const page = await site.visit(test, `runs/${failed.id}`);

      await button(page, "Retry failed steps").click();
      await assertAsks(page, "Retry the run");
      await answerAbout(page, "charge", "It never happened").check();
      await untilPlanned(page, /charge.* again under (its|their) old key/);
      await answerAbout(page, "charge", REVERSED).check();
      await untilPlanned(page, CHARGES_AGAIN);
      await page.getByRole("row", { name: /charge.*new key/ }).waitFor();
      await checkScreen(page, "repair");
      await confirm(page, "Retry the run");

      await assertPaidOnce(failed);
    });

    it(`resolves a charge in doubt that stands, with its result: ${workflow}`, async (test) => {
      const failed = await aFailedOrder(workflow, ["timeout"]);
      const page = await site.visit(test, `runs/${failed.id}`);

      await button(page, "Retry failed steps").click();
      await answerAbout(page, "charge", STANDS).check();
      await page.getByLabel("Result of charge").fill("ch_1");
      await untilPlanned(page, /Give the result of charge as JSON/);
      assert.equal(await button(page, "Retry the run").isDisabled(), true);
      await page.getByLabel("Result of charge").fill('"ch_1"');
      await confirm(page, "Retry the run");

      await assertPaidOnce(failed);
      assert.equal((await site.client.runs.get(failed.id)).unresolvedCount, 0);
    });

    it(`charges anew after "I undid it myself": ${workflow}`, async (test) => {
      const failed = await aFailedOrder(workflow, ["ship", "refund"]);
      failed.order.refundByHand();
      const page = await site.visit(test, `runs/${failed.id}`);

      await button(page, "I undid it myself: charge").click();
      await confirm(page, "Record it as reversed");
      await site.client.runs.wait(failed.id);
      await button(page, "Retry failed steps").click();
      await untilPlanned(page, CHARGES_AGAIN);
      await confirm(page, "Retry the run");

      await assertPaidOnce(failed);
    });

    it(`asks about a charge that was dismissed without a fact: ${workflow}`, async (test) => {
      const failed = await aFailedOrder(workflow, ["ship", "refund"]);
      failed.order.refundByHand();
      const page = await site.visit(test, `runs/${failed.id}`);

      await button(page, "Dismiss charge").click();
      assert.equal(await button(page, "Dismiss the step").isDisabled(), true);
      await answerAbout(page, "charge", "I do not know").check();
      await confirm(page, "Dismiss the step");
      await site.client.runs.wait(failed.id);
      await button(page, "Retry failed steps").click();
      await assertAsks(page, "Retry the run");
      await answerAbout(page, "charge", REVERSED).check();
      await confirm(page, "Retry the run");

      await assertPaidOnce(failed);
    });

    for (const [opener, action] of [
      ["Restart", "Restart the run"],
      ["Run again from here", "Run again"],
    ] as const)
      it(`names a charge in doubt before "${action}": ${workflow}`, async (test) => {
        const failed = await aFailedOrder(workflow, ["timeout"]);
        const page = await site.visit(test, `runs/${failed.id}?step=charge`);

        await button(page, opener).click();
        await assertAsks(page, action);
        await questionAbout(page, "charge").getByText("may have taken effect").waitFor();
        assert.equal(await answerAbout(page, "charge", STANDS).count(), 0);
        failed.order.refundByHand();
        await answerAbout(page, "charge", REVERSED).check();
        await confirm(page, action);

        await assertPaidOnce(failed);
      });
  }

  it("names a charge in doubt before it skips the charge", async (test) => {
    const failed = await aFailedOrder("saga-graph", ["timeout"]);
    const page = await site.visit(test, `runs/${failed.id}?step=charge`);

    await button(page, "Skip").click();
    await assertAsks(page, "Skip the step");
    await answerAbout(page, "charge", STANDS).check();
    await confirm(page, "Skip the step");

    await assertPaidOnce(failed);
  });

  it("takes the fact of a refund by hand in a retry that asks nothing", async (test) => {
    const failed = await aFailedOrder("plain", ["ship"]);
    failed.order.refundByHand();
    const page = await site.visit(test, `runs/${failed.id}`);

    await button(page, "Retry failed steps").click();
    await untilPlanned(page, /^ship runs again/);
    assert.equal(await page.getByRole("radio").count(), 0);
    await button(page, "Was something changed by hand?").click();
    await answerAbout(page, "charge", REVERSED).check();
    await untilPlanned(page, CHARGES_AGAIN);
    await confirm(page, "Retry the run");

    await assertPaidOnce(failed);
  });

  it("keeps the mail that follows a reversed charge, without a pause", async (test) => {
    const failed = await aFailedOrder("mailing", ["ship"]);
    failed.order.refundByHand();
    const page = await site.visit(test, `runs/${failed.id}`);

    await button(page, "Retry failed steps").click();
    await button(page, "Was something changed by hand?").click();
    await answerAbout(page, "charge", REVERSED).check();
    await answerAbout(page, "mail", "Keep its result").check();
    await confirm(page, "Retry the run");

    await assertPaidOnce(failed);
    assert.equal(failed.order.mailCount, 1);
  });

  // The page knows such a pause only by the words of its reason.
  for (const workflow of ["reacting", "reacting-function"])
    it(`answers a run that has paused before it reuses an old refund: ${workflow}`, async (test) => {
      const { id, order } = await aFailedOrder(workflow, ["ship"]);
      order.troubles.add("ship");
      const page = await site.visit(test, `runs/${id}`);
      await button(page, "Retry failed steps").click();
      await answerAbout(page, "charge", REVERSED).check();
      await answerAbout(page, "refund", STANDS).check();
      await page.getByRole("row", { name: /refund.*pauses and asks/ }).waitFor();
      await confirm(page, "Retry the run");

      await page.getByText("This run waits for your answer").waitFor();
      assert.equal(order.paidCount, 1);
      await page.getByText(/an earlier step has run again since\.$/).waitFor();
      await button(page, "Answer the question").click();
      await answerAbout(page, "refund", AGAIN).check();
      await confirm(page, "Continue the run");

      const { state } = await site.client.runs.wait(id);
      assert.deepEqual([state, order.paidCount, order.shippedCount], ["failed", 0, 0]);
    });
});
