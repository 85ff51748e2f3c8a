/** `npm run agent`: the page, a scripted model, and `baton dev` on throw-away data. See docs/chat.md. */
import { fork } from "node:child_process";
import { once } from "node:events";
import path from "node:path";

import { temporaryDataDirectory } from "../../packages/server/src/db/embedded/temporary-directory.ts";
import { startScriptedModel } from "./scripted-model.ts";
import { shopScript } from "./shop-script.ts";
import { startWeb } from "./start-web.ts";

const BATON = path.join(import.meta.dirname, "../../packages/server/src/cli/baton.ts");
const BANNER = /(http:\S+)\/ui\/.*Ctrl-C/s;
const INTERRUPTED = new Error("Interrupted.");

const stop = new AbortController();
const stopped = once(stop.signal, "abort");
for (const event of ["SIGINT", "SIGTERM", "SIGHUP", "disconnect"])
  process.on(event, () => stop.abort());
try {
  await using stack = new AsyncDisposableStack();
  const scripted = stack.use(await startScriptedModel(shopScript));
  process.env["MODEL_URL"] ||= scripted.url;
  const batonUrl = await startBaton(stack);
  const web = stack.use(await startWeb(batonUrl, Number(process.env["PORT"] ?? 0)));
  console.log(`Chat:      ${web.url}\nDashboard: ${batonUrl}/ui/`);
  console.log("Ctrl-C stops it and deletes its data.");
  await stopped;
} catch (error) {
  if (error !== INTERRUPTED) {
    console.error(error instanceof Error ? error.message : error);
    process.exitCode = 1;
  }
}
// The listener for "disconnect" would keep the process alive.
process.exit();

/** @returns the URL of its HTTP port, when it is ready */
async function startBaton(stack: AsyncDisposableStack): Promise<string> {
  const directory = await temporaryDataDirectory("baton-agent-");
  stack.defer(() => directory.remove());
  // Other settings could name a real database or a public address.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith("BATON_") && name !== "DATABASE_URL",
  );
  const baton = fork(BATON, ["dev", "--tasks", path.join(import.meta.dirname, "chat.ts")], {
    cwd: import.meta.dirname,
    env: {
      ...Object.fromEntries(inherited),
      BATON_DATA_DIRECTORY: directory.path,
      BATON_HTTP_PORT: process.env["BATON_HTTP_PORT"] ?? "0",
      BATON_GRPC_PORT: process.env["BATON_GRPC_PORT"] ?? "0",
      BATON_METRICS_PORT: "off",
      BATON_LOG_LEVEL: "warn",
    },
    stdio: ["ignore", "ignore", "pipe", "ipc"],
    // Ctrl-C would be a second request to stop, which it takes as "at once".
    detached: true,
  });
  let output = "";
  const exited = once(baton, "exit");
  baton.once("exit", (code) => {
    if (stop.signal.aborted) return;
    console.error(BANNER.test(output) ? "Baton has stopped." : output);
    process.exitCode = code ?? 1;
    stop.abort();
  });
  stack.defer(async () => {
    stop.abort();
    baton.kill();
    await exited;
  });
  return new Promise((resolve, reject) => {
    void stopped.then(() => reject(INTERRUPTED));
    baton.stderr?.on("data", (text: Buffer) => {
      if (stop.signal.aborted) return;
      // Its banner is left out, since it says that the data stay.
      if (BANNER.test(output)) return void process.stderr.write(text);
      output += text.toString();
      const url = BANNER.exec(output)?.[1];
      if (url !== undefined) resolve(url);
    });
  });
}
