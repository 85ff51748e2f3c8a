/** A program of the last release. As `worker`, its task runs until the file `proceed` exists. As `client`, it prints the result of a job. */
import { appendFileSync, existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { createClient, createWorker, task } from "@baton/sdk";

const hold = task({
  name: "hold-typescript",
  async run(name: string, { signal }) {
    appendFileSync("started", `${name}\n`);
    while (!existsSync("proceed")) await sleep(100, undefined, { signal });
    return `held ${name}`;
  },
});

if (process.argv[2] === "worker") await createWorker({ tasks: [hold] }).run();
else {
  const client = createClient();
  console.log(await (await client.enqueue(hold, "client", { uniqueKey: "client" })).result());
  client.close();
}
