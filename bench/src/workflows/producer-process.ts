/** Starts runs for the workflow process: `producer-process.ts <engine> <target…>`. Its one command is `start`, see `startRuns`. */
import { endWithParent, serve } from "../messages.ts";
import { batonStarter } from "./baton-workflows.ts";
import { restateStarter } from "./restate-workflows.ts";
import { startRuns } from "./start-runs.ts";

endWithParent();
const [name = "", target = "", ingressUrl = ""] = process.argv.slice(2);
const start = name === "restate" ? restateStarter(ingressUrl) : batonStarter(target, name);

serve((command, numbers) => (command === "stop" ? process.exit(0) : startRuns(start, numbers)));
process.send?.({ ready: true });
