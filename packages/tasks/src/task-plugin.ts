import { definePlugin, type Plugin } from "@baton/sdk";

import { optionsFromEnvironment } from "./options.ts";
import { builtInTasks } from "./registry.ts";

/** The built-in tasks, with the permissions that the `BATON_TASKS_…` variables give them. */
export const taskPlugin: Plugin = definePlugin({
  name: "tasks",
  description: "The built-in tasks.",
  setup: () => ({ tasks: builtInTasks(optionsFromEnvironment(process.env)) }),
});
