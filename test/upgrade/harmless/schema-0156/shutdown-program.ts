/** An embedding application gets SIGTERM while a request is open. The request still needs a job, whose result is printed. */
import { once } from "node:events";

import { task } from "@baton/sdk";
import { embedBaton } from "@baton/server";

const receipt = task({ name: "receipt", run: () => "sent" });
const baton = await embedBaton({
  databaseUrl: process.argv[2],
  tasks: [receipt],
  leaseMs: 120_000,
});
const signalled = once(process, "SIGTERM");
process.kill(process.pid, "SIGTERM");
await signalled;
process.stdout.write(await (await baton.enqueue(receipt, null)).result());
await baton.stop();
