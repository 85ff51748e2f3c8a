import { createWorker } from "@baton/sdk";

import { scan, thumbnail } from "../../examples/photo-library/library.ts";
import { onParentExit } from "../../packages/server/src/cli/run/parent.ts";

onParentExit(() => process.exit());
await createWorker({ tasks: [scan, thumbnail], leaseMs: 3_000 }).start();
process.send?.("started");
