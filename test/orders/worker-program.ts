import { createWorker } from "@baton/sdk";

import { book, fulfil, index, mail } from "../../examples/orders/shop.ts";
import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";

onParentExit(() => process.exit());
await createWorker({ tasks: [mail, index, book], workflows: [fulfil], leaseMs: 3_000 }).start();
process.send?.("started");
