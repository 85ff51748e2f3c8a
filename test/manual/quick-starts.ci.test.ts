/** Runs the quick starts of docs/compatibility.md in a shell. A server and a worker on free ports stand for `npm start`. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { it, type TestContext } from "node:test";
import { promisify } from "node:util";

import { createWorker } from "@baton/sdk";
import { builtInTasks } from "@baton/tasks";

import { aServer } from "../../packages/server/test/cli.ts";
import { testCleanup } from "../../packages/server/test/suite.ts";
import { until } from "../../packages/server/test/until.ts";
import { documentedBlock, ROOT } from "../deploy/documented.ts";

const block = (text: string): string => documentedBlock("compatibility.md", text);

/**
 * By a text in the block that submits: what it prints, and what shows that its work is done. The Raft scheduler's quick start builds the
 * clone and downloads an image, so test/quick-starts runs it.
 */
const QUICK_STARTS = [
  { text: "8080/api/jobs", prints: /"name":"echo"/, done: "v1/jobs?state=succeeded" },
  { text: "8080/job", prints: /queued|in_progress|completed/, done: "v1/jobs?state=succeeded" },
  { text: "cronExpression", prints: /"status":"RUN"/, done: "v1/runs?state=succeeded" },
];

for (const { text, prints, done } of QUICK_STARTS) {
  it(`finishes the work of the quick start with ${text}`, async (t) => {
    const shell = await aShell(t);

    assert.match(await shell(block(text)), prints);

    await until(async () => (await shell(`curl 'localhost:8080/api/${done}'`)).includes('"id"'));
  });
}

it("runs the first command of each system in the README", async (t) => {
  const readme = readFileSync(join(ROOT, "README.md"), "utf8");
  const rows = [...readme.matchAll(/^\| \[.*?\| `((?:curl|make) [^`]+)`/gm)];
  const shell = await aShell(t);

  assert.equal(rows.length, 4);
  for (const [, command = ""] of rows) await shell(command);
});

/** Rejects for a command that fails, and for an HTTP error. */
async function aShell(t: TestContext): Promise<(commands: string) => Promise<string>> {
  const cleanup = testCleanup(t);
  const { address, httpPort } = await aServer(cleanup);
  const worker = createWorker({ address, tasks: builtInTasks({}) });
  cleanup.after(() => worker.stop());
  await worker.start();
  return async (commands) => {
    const script = `curl() { command curl --fail --noproxy '*' "$@"; }\n${commands}`
      .replaceAll("localhost:8080", `127.0.0.1:${httpPort}`)
      .replaceAll("localhost:9000", address)
      // The build only links bin/client to this script.
      .replaceAll("make build && ./bin/client", `scripts/client -addr ${address}`)
      // npx would install a package of that name if the clone lacked the command.
      .replaceAll("npx baton", '"$NODE" --conditions=source packages/server/src/cli/baton.ts');
    const env = { ...process.env, NODE: process.execPath, BATON_ADDRESS: address };
    const options = { cwd: ROOT, env, timeout: 120_000 };
    return (await promisify(execFile)("bash", ["-eo", "pipefail", "-c", script], options)).stdout;
  };
}
