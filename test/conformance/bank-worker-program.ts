/** The bank's worker without the `baton` command, which needs Node. */
import { createWorker } from "@baton/sdk";

import { orderFunction, transferTask } from "../../packages/torture/src/effects/bank-files.ts";

const [address, directory = ""] = process.argv.slice(2);
const workflows = [orderFunction(directory)];
// Most orders fail on purpose.
const logger = { debug() {}, info() {}, warn() {}, error() {} };

// The pipe closes when the test's process is gone.
process.stdin.on("end", () => process.exit()).resume();
await createWorker({
  address,
  tasks: [transferTask(directory)],
  workflows,
  logger,
  slots: 100,
}).run();
