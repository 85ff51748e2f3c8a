// A worker and a client in one program of plain JavaScript. No top-level await: it is also bundled as CommonJS.
import { createClient, createWorker } from "@baton/sdk";

import { shout } from "./shout.mjs";

async function main() {
  // Reads the authorities that Node trusts, which differs between its versions.
  createClient({ tls: true }).close();
  const worker = createWorker({ tasks: [shout], queues: ["own"] });
  await worker.start();
  const client = createClient();
  const job = await client.enqueue(shout, "ada", { queue: "own" });
  console.log(await job.result());
  // The job would die if this text named a secret.
  await (await client.enqueue(shout, "${secret.absent}", { queue: "own" })).result();
  await worker.drain();
  client.close();
}

void main();
