/** The example plugin, from its tarball in a project that has Baton installed. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { cpSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";

import { type Project, run } from "./project.ts";
import { tryDev } from "./try-in-project.ts";

const EXAMPLE = join(import.meta.dirname, "../../examples/baton-plugin-ntfy");
const BATON = "node_modules/.bin/baton";

/** Its task and its channel must reach a mock of ntfy, with the token of the configuration. */
export async function tryPlugin(project: Project): Promise<void> {
  const { cwd } = project;
  cpSync(EXAMPLE, join(cwd, "../plugin-source"), { recursive: true });
  const tarball = await run(project, "npm", "pack", "--silent", "../plugin-source");
  await run(project, "npm", "install", `./${tarball.trim()}`);
  const posts: unknown[] = [];
  const ntfy = createServer((request, response) => {
    void text(request).then((body) => {
      const topic = /"topic":"(\w+)"/.exec(body)?.[1];
      posts.push([request.headers.authorization, topic]);
      return response.end();
    });
  });
  await once(ntfy.listen(0, "127.0.0.1"), "listening");
  const address = ntfy.address();
  assert(typeof address === "object" && address !== null);
  const url = `http://127.0.0.1:${address.port}`;
  writeFileSync(
    join(cwd, "baton.yaml"),
    `plugins:\n  baton-plugin-ntfy:\n    url: ${url}\n    token: \${NTFY_TOKEN}\n`,
  );
  const channels = { channels: [{ name: "phone", kind: "ntfy", topic: "alerts" }], rules: [] };
  writeFileSync(join(cwd, "channels.json"), JSON.stringify(channels));
  const configured = { ...project, env: { ...project.env, NTFY_TOKEN: "tk_example" } };
  try {
    assert.match(
      await run(configured, BATON, "plugins"),
      /baton-plugin-ntfy +task ntfy, channel ntfy/,
    );
    await tryDev(configured, async (connected) => {
      await run(connected, BATON, "submit", "ntfy", '{"topic":"jobs","message":"Done"}', "--wait");
      await run(connected, BATON, "channels", "apply", "channels.json");
      await run(connected, BATON, "channels", "test", "phone");
    });
  } finally {
    ntfy.close();
    rmSync(join(cwd, "baton.yaml"));
  }
  assert.deepEqual(posts, [
    ["Bearer tk_example", "jobs"],
    ["Bearer tk_example", "alerts"],
  ]);
}
