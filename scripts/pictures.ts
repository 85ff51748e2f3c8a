/** `npm run pictures`: takes the pictures in docs/images, from a real server with an example shop. It needs Chromium. */
import assert from "node:assert/strict";
import { join } from "node:path";

import sharp from "sharp";

import { whyNoBrowser } from "../packages/dashboard/test/a-browser.ts";
import { aSite } from "../packages/dashboard/test/a-site.ts";
import { addConversation } from "./pictures/conversation.ts";
import { addPastDay } from "./pictures/past-day.ts";
import { addOrders, addRentals, addTroubles, TASKS } from "./pictures/shop.ts";

interface Picture {
  /** Below `/ui/`. */
  readonly path: string;
  /** A text that appears when the page is complete. */
  readonly shows: string;
  readonly height: number;
  readonly colorScheme?: "dark";
}

/** For what loads beside the awaited text. The event stream keeps the network from ever being idle. */
const SETTLE_MS = 2_000;

assert.equal(whyNoBrowser(), undefined);
await takePictures();
// The PostgreSQL of the test helpers ends with the process.
process.exit();

async function takePictures(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cleanup = {
    after: (end: () => unknown): void => stack.defer(async () => void (await end())),
  };
  const site = await aSite(cleanup, TASKS);
  await addPastDay(site.databaseUrl);
  const repaired = await addOrders(site.client);
  const { succeeded, unresolved } = await addRentals(site, stack);
  const conversation = await addConversation(site, stack);
  await addTroubles(site.client);
  const pictures: Readonly<Record<string, Picture>> = {
    run: {
      path: `runs/${repaired}?view=graph&step=labels`,
      shows: "Failure of step",
      height: 800,
      colorScheme: "dark",
    },
    search: { path: "search?q=4711", shows: "reserve-stock", height: 440 },
    editor: { path: "workflow-editor?name=order", shows: "for each item", height: 780 },
    function: { path: `runs/${succeeded}`, shows: "charge deposit", height: 560 },
    unresolved: { path: `runs/${unresolved}`, shows: "Unresolved steps", height: 830 },
    conversation: { path: `runs/${conversation}`, shows: "Approve", height: 1_060 },
    overview: { path: "", shows: "SMTP 451", height: 1_335 },
    tasks: { path: "tasks", shows: "43 died", height: 900 },
  };
  for (const [name, { path, shows, height, colorScheme }] of Object.entries(pictures)) {
    const viewport = { width: 1_280, height };
    const page = await site.visit(cleanup, path, {
      viewport,
      colorScheme: colorScheme ?? "light",
      reducedMotion: "reduce",
    });
    await page.getByText(shows).first().waitFor();
    await page.waitForTimeout(SETTLE_MS);
    const file = `docs/images/${name}.png`;
    await sharp(await page.screenshot())
      .png({ palette: true })
      .toFile(join(import.meta.dirname, "..", file));
    await page.close();
    console.log(file);
  }
}
