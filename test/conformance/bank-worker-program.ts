/** The bank's worker without the `baton` command, which needs Node. */
import { createWorker } from "@baton/sdk";

import { order, strictOrder, transfer } from "./bank-program.ts";

const [address] = process.argv.slice(2);
const workflows = [order, strictOrder];

// The pipe closes when the test's process is gone.
process.stdin.on("end", () => process.exit()).resume();
await createWorker({ address, tasks: [transfer], workflows, slots: 100 }).run();
