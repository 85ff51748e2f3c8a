/** An application's pod. It orders payments through the Service until it is deleted, and repeats no call. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

import { createClient } from "@baton/sdk";

const client = createClient({});
const note = (line: string) => fetch(`http://ledger.internal/note/${encodeURIComponent(line)}`);
const stopped = new AbortController();
process.on("SIGTERM", () => stopped.abort());

async function bySdk(order: string): Promise<void> {
  assert.equal(await (await client.enqueue("pay", order)).result(), order);
}

/** On connections that are kept alive, which a Service does not move when their pod stops. */
async function byRest(order: string): Promise<void> {
  const response = await fetch("https://baton:8080/api/v1/jobs", {
    method: "POST",
    headers: {
      authorization: `Bearer ${process.env["BATON_API_KEY"]}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ task: "pay", input: order }),
  });
  assert.ok(response.ok, `${response.status} ${await response.text()}`);
}

await Promise.all(
  [bySdk, bySdk, bySdk, byRest, byRest, byRest].map(async (submit) => {
    while (!stopped.signal.aborted) {
      const order = randomUUID();
      await submit(order).then(
        () => note(`ordered:${order}`),
        (error: unknown) =>
          note(`error:${submit.name} ${JSON.stringify(inspect(error).slice(0, 1_000))}`),
      );
      await sleep(100);
    }
  }),
);
await note("load stopped");
client.close();
