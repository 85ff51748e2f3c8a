/** A worker with the task `container`, to be killed. Its argument is the task's options as JSON. */
import { createWorker } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";

process.on("disconnect", () => process.exit(1));
const tasks = builtInTasks({ container: JSON.parse(process.argv[2] ?? "") });
await createWorker({ tasks }).start();
process.send?.("ready");
