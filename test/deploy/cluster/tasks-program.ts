/** The task file of the workers' pods. */
import { setTimeout as sleep } from "node:timers/promises";

import { task } from "@baton/sdk";
import { z } from "zod";

/** Not idempotent, and long enough that every server that stops has some running. */
export const pay = task({
  name: "pay",
  input: z.string(),
  async run(order) {
    await fetch(`http://ledger.internal/note/paid:${order}`);
    await sleep(300);
    return order;
  },
});

export const hold = task({
  name: "hold",
  input: z.string(),
  run: async (name) => (await fetch(`http://ledger.internal/hold/${name}`)).status,
});
