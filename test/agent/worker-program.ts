/** The worker of the example agent, in a process that a test kills. */
import { createWorker } from "@baton/sdk";

import { chat } from "../../examples/agent/chat.ts";
import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";

onParentExit(() => process.exit(1));
const [address = "", leaseMs] = process.argv.slice(2);
await createWorker({ address, leaseMs: Number(leaseMs), workflows: [chat] }).start();
process.send?.("ready");
